"""Offers and needs. needs.ts is its twin."""

import asyncio
import re

import meseta
from meseta._needs import request_for


def keywords(fields):
    return {re.sub("[A-Z]", r"_\g<0>", name).lower(): value for name, value in fields.items()}


def need_of(fields):
    volumes = [meseta.Volume(**keywords(each)) for each in fields.get("volumes", ())]
    publish = [meseta.Port(**each) for each in fields.get("publish", ())]
    return meseta.Need(**{**keywords(fields), "volumes": volumes, "publish": publish})


def offer_of(document):
    return meseta.Offer(document["id"]["value"], document, document)


def attributes(puppet, *, offer):
    return offer_of(offer).attributes


def lacks(puppet, *, offer, need):
    return offer_of(offer).lacks(need_of(need))


def request(puppet, *, need):
    return request_for(need_of(need), None)


def place(puppet, *, offer, needs, command="true", options=None, names=()):
    """Places one task for each need, and then tells what is left of these resources."""
    rest = offer_of(offer)
    tasks = [rest.task(need_of(need), command, **keywords(options or {})) for need in needs]
    return {"tasks": tasks, "left": [rest.left(name) for name in names]}


async def offered(puppet, *, need, count=None, whole=False):
    """Wants a need, and describes the first offer."""
    puppet.driver.want({need_of(need): count}, whole_offers=whole)
    first = asyncio.get_running_loop().create_future()

    def takes(offer):
        puppet.driver.want({})
        puppet.driver.decline(offer, refuse_seconds=0)
        first.set_result(offer)
        return True

    puppet.takers.append(takes)
    offer = await first
    role = offer.document["allocation_info"]["role"]
    return {"role": role, "isCut": offer.left("mem") == need["mem"]}
