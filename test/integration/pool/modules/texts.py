"""A module beside the program. Like many, it imports the package that the agents lack."""

import threading

from shapes.square import area

from meseta import Pool

lock = threading.Lock()


def shout(text):
    with lock:
        return text.upper(), area(3), Pool.__name__
