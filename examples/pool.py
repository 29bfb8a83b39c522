"""Finds the stems of the words in 200 texts, on the cluster that the command `meseta` uses."""

import re
from collections import Counter

import meseta


def analyse(text):
    words = re.findall(r"\w+", text.lower())
    return Counter(re.sub(r"(ing|ed|s)$", "", word) for word in words)


texts = [f"Task {number} waited, and other tasks are waiting" for number in range(200)]

with meseta.Pool(cpus=1, mem=512) as pool:  # a concurrent.futures.Executor
    stems = list(pool.map(analyse, texts))

print(sum(stems, Counter()).most_common(2))
