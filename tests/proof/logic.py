"""The notation that the model is written in. Only this file imports z3."""

import inspect
from types import SimpleNamespace

import tests.support  # noqa: F401  (It makes Debian's packages importable.)
import z3
from z3 import And, If, Implies, Not, Or  # noqa: F401

Formula = z3.ExprRef

# z3 counts its own steps, so the host's load cannot change an outcome.
STEPS_MAX = 500_000
# A search that has gone astray seldom recovers, so z3 starts again with another seed.
ATTEMPTS = 30


class Undecided(Exception):
    """z3 gave up. That is neither a proof nor a refutation."""


def parameters(function):
    return list(inspect.signature(function).parameters)


def formula(value):
    if isinstance(value, bool):
        return z3.BoolVal(value)
    return z3.IntVal(value) if isinstance(value, int) else value


def unknown(name):
    return z3.Int(name)


def every(holds):
    variables = [z3.FreshInt(name) for name in parameters(holds)]
    return z3.ForAll(variables, holds(*variables))


def some(holds):
    variables = [z3.FreshInt(name) for name in parameters(holds)]
    return z3.Exists(variables, holds(*variables))


def larger(a, b):
    return If(a > b, a, b)


class Table:
    """A function from integers to an integer or a truth value. A table never changes."""

    def __init__(self, arity, value_at):
        self.arity = arity
        self.body = z3.simplify(formula(value_at(*[z3.Var(i, z3.IntSort()) for i in range(arity)])))

    def __call__(self, *keys):
        assert len(keys) == self.arity
        return z3.substitute_vars(self.body, *map(formula, keys))

    def where(self, applies, to):
        """Returns this table with the value `to` at all keys for which `applies` holds."""
        return Table(self.arity, lambda *keys: If(applies(*keys), to, self(*keys)))

    def put(self, *keys, to):
        return self.where(lambda *others: And(*[a == b for a, b in zip(others, keys)]), to)

    def lift(self, *keys, to):
        """Like put(), but never lowers the value."""
        return self.put(*keys, to=larger(self(*keys), to))


class State(SimpleNamespace):
    """`fields` maps a name to the number of its keys and its first value. A field with keys is a Table."""

    @staticmethod
    def first(fields):
        return State(**{name: Table(arity, lambda *_: value) if arity else formula(value)
                        for name, (arity, value) in fields.items()})

    @staticmethod
    def arbitrary(fields):
        def field(name, arity, value):
            function = z3.Function(name, *[z3.IntSort()] * arity, formula(value).sort())
            return Table(arity, function) if arity else function()
        return State(**{name: field(name, *shape) for name, shape in fields.items()})

    def but(self, **changes):
        simplified = {name: value if isinstance(value, Table) else z3.simplify(formula(value))
                      for name, value in changes.items()}
        return State(**{**vars(self), **simplified})


def is_possible(*facts):
    """Whether all facts can hold together. Raises Undecided."""
    joined = z3.simplify(And(*facts))
    if z3.is_true(joined) or z3.is_false(joined):
        return z3.is_true(joined)
    for seed in range(ATTEMPTS):
        solver = z3.SimpleSolver()
        solver.set(rlimit=STEPS_MAX, random_seed=seed)
        solver.add(joined)
        if (result := solver.check()) != z3.unknown:
            return result == z3.sat
    raise Undecided(solver.reason_unknown())


def follows(goal, *premises):
    return not is_possible(*premises, Not(goal))
