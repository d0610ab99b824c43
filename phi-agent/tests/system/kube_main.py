"""Installs the chart, and prints a table of goals. `.ci/kubernetes` starts this.

python3 kube_main.py IMAGE_FOLDER IMAGE_ENVIRONMENT GUEST_FOLDER [CASE…]

With an empty GUEST_FOLDER, all Nodes are scripted.
"""

import os
import shutil
import signal
import sys
from pathlib import Path

import kube_cases
import kube_real_cases
from kube_cluster import Cluster, inside
from kube_real import RealCluster
from testbed import network


def main() -> None:
    image, environment, guest, *names = sys.argv[1:]
    known = list(kube_real_cases.CASES if guest else kube_cases.CASES)
    if not set(names) <= set(known):
        sys.exit(f"the cases are: {' '.join(known)}")
    os.umask(0o022)
    signal.signal(signal.SIGTERM, signal.default_int_handler)
    with network(11) as bed, inside(bed.hosts[-1]):
        print(f"The logs are in {bed.folder}.\n", flush=True)
        print("| case | goal | result |\n|---|---|---|")
        shutil.copytree(image, bed.folder / "image")
        (bed.folder / "image.env").write_text(environment)
        if guest:
            rows = kube_real_cases.rows(RealCluster(bed, Path(guest)), names or known)
        else:
            rows = kube_cases.rows(Cluster(bed), names or known)
        missed = 0
        for case, goal, result, is_met in rows:
            print(f"| {case} | {goal} | {result}{'' if is_met else ' MISSED'} |", flush=True)
            missed += not is_met
        if missed:
            sys.exit(f"missed goals: {missed}")


if __name__ == "__main__":
    main()
