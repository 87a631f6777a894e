"""Prints the public names of the packages in a folder, in the format of names.js."""

import ast
import pydoc
import re
import sys
from pathlib import Path
from typing import get_origin

import griffe

INCIDENTAL = ("__dir__", "__slots__")
INCIDENTAL_BASES = {"object", "ABC"}
Kind = griffe.ParameterKind
loader = griffe.GriffeLoader(search_paths=[sys.argv[1]], allow_inspection=False)
#: The canonical paths of the types that signatures mention.
mentioned = set()
#: The classes, by public path.
classes = {}


def is_public(name):
    return not name.startswith("_") or (name.endswith("__") and name not in INCIDENTAL)


def is_protocol(one):
    return one.is_class and any(re.search(r"\bProtocol\b", str(base)) for base in one.bases)


def describe_function(path, function):
    parameters = [one for one in function.parameters if one.name not in ("self", "cls")]
    # pytest supplies the parameters of a fixture.
    if any(one.callable_path == "pytest.fixture" for one in function.decorators):
        parameters = []
    names = []
    for position, one in enumerate(parameters, 1):
        name = {
            Kind.positional_only: f"{position}",
            Kind.positional_or_keyword: f"{position}={one.name}",
            Kind.keyword_only: one.name,
            Kind.var_positional: "*",
            Kind.var_keyword: "**",
        }[one.kind]
        names.append(name + "!" * one.required)
    print(f"{path}():", "async" if "async" in function.labels else "def", *names)
    for annotation in [function.returns, *(one.annotation for one in parameters)]:
        if isinstance(annotation, griffe.Expr):
            parts = annotation.iterate(flat=True)
            mentioned.update(one.canonical_path for one in parts if not isinstance(one, str))


def describe_class(path, kind):
    # See holdfast_client/_private.py.
    lists = [base.members.get("_internal") for base in [kind, *kind.mro()]]
    hidden = " ".join(ast.literal_eval(str(one.value)) for one in lists if one).split()
    if any(lists):
        # Only the client constructs these classes, and their constructors take its internals.
        hidden.append("__init__")
    print(f"{path}:")
    for name, one in kind.all_members.items():
        is_required = is_protocol(kind) or "abstractmethod" in one.labels
        if is_public(name) and name not in hidden:
            print(f"{path}:", name + "!" * is_required)
            # griffe treats a property as an attribute, so either may replace the other.
            if one.is_attribute:
                print(f"{path} attributes:", name)
            describe(f"{path}.{name}", one)


def foreign_ancestors(path):
    """Includes indirect bases, so that ValueError may replace Exception."""
    found = pydoc.locate(path)
    kind = get_origin(found) or found
    return [one.__name__ for one in kind.__mro__] if isinstance(kind, type) else [path]


def is_type_variable(part):
    if isinstance(part, str) or part.canonical_path.split(".")[0] not in packages:
        return False
    one = loader.modules_collection[part.canonical_path]
    return one.is_attribute and "TypeVar(" in str(one.value)


def describe_bases(path, kind):
    bases = {base.canonical_path for one in [kind, *kind.mro()] for base in one.bases}
    inherited = {one.canonical_path for one in kind.mro()}
    names = {name for name, one in classes.items() if one.canonical_path in inherited}
    for base in bases:
        if base.split(".")[0] not in packages:
            names.update(foreign_ancestors(base))
    # Generic matters only if programs can subscript the class.
    if not any(is_type_variable(part) for base in kind.bases for part in base.iterate(flat=True)):
        names.discard("Generic")
    for name in names - INCIDENTAL_BASES:
        print(f"{path} bases:", name)


def describe_module(path, module):
    own = [name for name, one in module.members.items() if not (one.is_alias or one.is_module)]
    for name in module.exports or filter(is_public, own):
        print(f"{path}:", name)
        describe(f"{path}.{name}", module[name])
    for name in re.findall(r'\.addini\(\s*"(\w+)"', module.source):
        print("pytest options:", name)
    for name, one in module.members.items():
        if is_public(name) and not one.is_alias and one.is_module:
            describe_module(f"{path}.{name}", one)


def describe(path, one):
    if one.is_class:
        classes[path] = one
        describe_class(path, one)
    elif one.is_function:
        describe_function(path, one)


packages = [path.parent.name for path in Path(sys.argv[1]).glob("*/__init__.py")]
for package in [loader.load(name, try_relative_path=False) for name in packages]:
    describe_module(package.name, package)
for path, one in classes.items():
    describe_bases(path, one)
# Programs implement the protocols that public functions accept, even those that are not exported.
for path in sorted(mentioned):
    if path.split(".")[0] in packages and is_protocol(one := loader.modules_collection[path]):
        describe_class(f"protocol {one.name}", one)
