"""Keeps what a long campaign has learned, so that an interrupted one can resume."""

import json


class Journal(dict):
    """A dictionary that outlasts the process."""

    def __init__(self, path):
        path.touch()
        super().__init__(json.loads(line) for line in path.read_text().splitlines())
        self.path = path

    def remember(self, key, compute):
        if key not in self:
            self[key] = compute()
            with self.path.open("a") as file:
                print(json.dumps([key, self[key]]), file=file)
        return self[key]
