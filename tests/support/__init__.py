"""What the Python tests share: commands, HTTP, processes, clusters, clients and a browser."""

import os

from tests.support import debian

ROOT = os.path.dirname(os.path.dirname(os.path.dirname(os.path.realpath(__file__))))

debian.make_importable()
