"""Taking resources from an offer, and reading compact offers."""

import unittest

from meseta import Need, Offer
from meseta._offers import OfferReader


def scalar(name, value, **fields):
    return {"name": name, "type": "SCALAR", "scalar": {"value": value}, **fields}


def offer_of(*resources):
    attributes = [{"name": "rack", "type": "TEXT", "text": {"value": "r7"}}]
    agent = {"agent_id": {"value": "a1"}, "hostname": "h1", "attributes": attributes}
    return Offer("o1", agent, {"resources": list(resources)})


class Taking(unittest.TestCase):
    def test_fractions_add_up_exactly(self):
        offer, need = offer_of(scalar("cpus", 0.3), scalar("mem", 99)), Need(cpus=0.1, mem=1)
        for _ in range(3):
            offer.take(need)
        self.assertEqual((offer.left("cpus"), offer.left("mem")), (0, 96))
        with self.assertRaisesRegex(ValueError, "does not fit"):
            offer.take(need)

    def test_reservations_go_first_and_volumes_and_revocable_resources_stay(self):
        offer = offer_of(
            scalar("cpus", 8, revocable={}),
            scalar("cpus", 2, role="*"),
            scalar("cpus", 1, role="shop"),
            scalar("disk", 64, role="shop", disk={"persistence": {"id": "orders"}}),
        )
        self.assertFalse(offer.fits(Need(cpus=4, mem=0)))
        self.assertFalse(offer.fits(Need(cpus=1, mem=0, disk=1)))
        self.assertEqual(
            offer.take(Need(cpus=1.5, mem=0)),
            [scalar("cpus", 1, role="shop"), scalar("cpus", 0.5, role="*")],
        )

    def test_each_port_goes_to_one_task(self):
        ranges = {"range": [{"begin": 80, "end": 80}, {"begin": 90, "end": 93}]}
        offer = offer_of(scalar("cpus", 9), {"name": "ports", "type": "RANGES", "ranges": ranges})
        need = Need(cpus=1, mem=0, ports=2)
        commands = [offer.task(need, "true")["command"] for _ in range(2)]
        ports = [[each["value"] for each in c["environment"]["variables"]] for c in commands]
        self.assertEqual(ports, [["80", "90"], ["91", "92"]])
        self.assertFalse(offer.fits(need))

    def test_a_need_may_choose_agents(self):
        offer = offer_of(scalar("cpus", 1))
        choices = [{"rack": "r."}, {"host": "h1"}, {"rack": "r"}, {"zone": ".*"}]
        fits = [offer.fits(Need(cpus=1, mem=0, on=on)) for on in choices]
        self.assertEqual(fits, [True, True, False, False])

    def test_a_need_refuses_amounts_that_no_offer_has(self):
        for wrong in ({"mem": "1GB"}, {"cpus": -1}, {"gpus": 0.5}, {"cpus": 0, "mem": 0}):
            with self.subTest(wrong), self.assertRaises(ValueError):
                Need(**{"cpus": 1, "mem": 1, **wrong})


class CompactOffers(unittest.TestCase):
    def event(self, sequence, first, count):
        agent = {"agent_id": {"value": "a1"}, "hostname": "h1"}
        change = {"index": 0, "agent": agent, "allocation": {"resources": [scalar("cpus", 1)]}}
        parts = {"agents": [0] * count, "allocations": [0] * count}
        changes = [change] if sequence == 1 else []
        ids = {"id_prefix": "m-O", "first": first}
        return {"compact": {"sequence": sequence, **ids, **parts, "changes": changes}}

    def test_offers_share_parts_but_not_what_is_taken(self):
        reader = OfferReader()
        reader.read(self.event(1, 0, 1))[0].take(Need(cpus=1, mem=0))
        [offer] = reader.read(self.event(2, 7, 1))
        self.assertEqual((offer.id, offer.hostname, offer.left("cpus")), ("m-O7", "h1", 1))

    def test_a_repeated_event_is_ignored_and_a_gap_is_reported(self):
        reader = OfferReader()
        reader.read(self.event(1, 0, 1))
        self.assertEqual(reader.read(self.event(1, 0, 1)), [])
        self.assertIsNone(reader.read(self.event(3, 2, 1)))

    def test_declines_keep_to_the_limit_of_a_range(self):
        reader = OfferReader()
        ids = [offer.id for offer in reader.read(self.event(1, 5, 1001))]
        others, ranges = reader.declines([*ids, "former-O1"])
        self.assertEqual(others, {"offer_ids": [{"value": "former-O1"}]})
        self.assertEqual(
            [(each["first"], each["count"]) for each in ranges["offer_ranges"]],
            [(5, 1000), (1005, 1)],
        )
