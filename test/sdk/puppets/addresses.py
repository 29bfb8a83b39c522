"""Reads addresses that a test must not dial. addresses.ts is its twin."""

from meseta._addresses import parse_address


def spell(puppet, *, texts):
    return [str(parse_address(text)) for text in texts]
