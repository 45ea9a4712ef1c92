"""The Python tests share these helpers: commands, HTTP, processes, clusters, clients and a browser."""

import os

from tests.support import debian

ROOT = os.path.dirname(os.path.dirname(os.path.dirname(os.path.realpath(__file__))))

debian.make_importable()
