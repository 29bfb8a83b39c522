"""Times one case of pool.ts, and prints its seconds. It also runs with Dask's older Python."""

import sys
import time


def nothing(value):
    return value


def spin(value):
    end = time.process_time() + 0.1
    while time.process_time() < end:
        pass
    return value


def timed(work, count):
    began = time.perf_counter()
    assert list(work()) == list(range(count))
    print(time.perf_counter() - began)


def main(executor, function, count):
    if executor == "dask":
        import dask.bag
        from distributed import Client

        with Client(n_workers=2, threads_per_worker=1, host="127.0.0.1", dashboard_address=None):
            dask.bag.from_sequence(range(100)).map(function).compute()
            timed(lambda: dask.bag.from_sequence(range(count)).map(function).compute(), count)
        return
    import concurrent.futures

    import meseta

    def work():
        with (
            meseta.Pool() if executor == "pool" else concurrent.futures.ProcessPoolExecutor(2) as it
        ):
            return (
                [it.submit(function, 0).result()]
                if count == 1
                else list(it.map(function, range(count)))
            )

    timed(work, count)


if __name__ == "__main__":
    main(sys.argv[1], globals()[sys.argv[2]], int(sys.argv[3]))
