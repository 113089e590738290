"""A common interface to record classes: dataclasses, named tuples, Structs and pydantic models."""

from __future__ import annotations

import copy
import dataclasses
from collections.abc import Callable, Collection
from contextlib import suppress
from typing import Any

import msgspec

from .compare import is_identical
from .defaults import computed_defaults, is_constant, is_varying
from .hooks import assigned_by, run_again
from .parts import _SIMPLE, is_model, other_attributes, per_type

NO_DEFAULT: Any = object()


class Field:
    """A field of a dataclass, named tuple, msgspec Struct or pydantic model."""

    def __init__(self, name: str, default: Any, factory: Any, key: str | None = None) -> None:
        self.name = name
        #: The key under which msgspec or pydantic serializes the field.
        self.key = key or name
        self.factory: Callable[..., Any] | None = factory if callable(factory) else None
        self.has_default = self.factory is not None or default is not NO_DEFAULT
        self.is_varying = self.factory is not None and is_varying(factory)
        #: The field's default value. It is `NO_DEFAULT` if the field has none, or if a default
        #: factory might return varying values.
        self.constant = default if self.factory is None else NO_DEFAULT
        if self.factory is not None and is_constant(factory):
            # Ignore a failure of this call: a pydantic default factory may require the other fields
            # as its argument.
            with suppress(Exception):
                self.constant = factory()
        #: The default after pydantic's type conversion, such as 0.0 for 0.
        self.converted = NO_DEFAULT

    def is_default(self, value: Any) -> bool:
        """Return whether `value` is identical to this field's constant default value."""
        default = self.converted if value.__class__ is self.converted.__class__ else self.constant
        if value.__class__ is not default.__class__:
            return False
        if value is default:
            return True
        if value.__class__ in (list, dict, set) and not (value and default):
            return not (value or default)
        if value.__class__ in _SIMPLE and value != default:
            return False
        return is_identical(value, default)


class Record:
    """The codec's metadata about one dataclass, named tuple, Struct or pydantic model class."""

    def __init__(self, kind: Any) -> None:
        self.kind = kind
        self.is_model = is_model(kind)
        self.is_struct = hasattr(kind, "__struct_fields__")
        self.is_tuple = hasattr(kind, "_field_defaults")
        self.fields = {field.name: field for field in _fields(kind)}
        self.constants = [it for it in self.fields.values() if it.constant is not NO_DEFAULT]
        #: The names of the fields whose defaults are the same in every process. Such a field can be
        #: omitted from the encoding when it equals its default.
        self.literals = {it.name for it in self.constants}
        self.literals -= computed_defaults(kind) if self.literals else frozenset[str]()
        #: Whether this model has a custom serializer for any of its parts.
        self.has_serializer = self.is_model and _has_serializer(kind.__pydantic_core_schema__)
        self.hook: Any = getattr(kind, "__post_init__", None)
        config = kind.__struct_config__ if self.is_struct else None
        #: Whether the codec must also store instances in the "exact form" (see `exact.py`). That
        #: form records each attribute with its name and type, so decoding can set it directly. The
        #: usual decoding calls the class instead. That call may run application code, or fail after
        #: a field is added to the class.
        self.needs_exact_form = self.hook is not None or self.is_tuple
        if config is not None:
            self.needs_exact_form |= config.array_like or config.forbid_unknown_fields
            # With `omit_defaults`, msgspec does not store a field that equals its default. A later
            # version of the application may change the default, and would then decode a different
            # value. So use the format of `exact.py`, which stores such fields.
            self.needs_exact_form |= config.omit_defaults
        if self.is_model:
            self.hook = kind.model_post_init if kind.__pydantic_post_init__ else None
            self.needs_exact_form = _has_code_or_rules(kind.__pydantic_core_schema__)
            # pydantic leaves excluded fields out of its output, so only the format of `exact.py`
            # can preserve them.
            for name, info in kind.model_fields.items():
                self.needs_exact_form |= bool(info.exclude)
                field = self.fields[name]
                field.converted = _converted(info.annotation, field.constant)
                # A field that equals its default is normally omitted. But the decoder may need a
                # `Literal` field to choose between the classes of a union, so always keep it.
                if "Literal" in repr(info.annotation):
                    self.literals.discard(name)
        self.assigned_by_hook = assigned_by(self.hook, kind)

    def others(self, value: Any) -> dict[str, Any]:
        """Return the attributes of `value` that its class does not declare as fields."""
        return other_attributes(value, self.fields)

    def blank(self) -> Any:
        """Create an instance with no attributes set, without running the application's code such as
        `__init__`."""
        if self.is_struct:
            return copy.copy(_blank_struct(self.kind))
        value: Any = object.__new__(self.kind)
        if self.is_model:
            object.__setattr__(value, "__pydantic_fields_set__", set())
        if self.is_model and not self.kind.__pydantic_root_model__:
            allows_extra = self.kind.model_config.get("extra") == "allow"
            object.__setattr__(value, "__pydantic_extra__", {} if allows_extra else None)
            object.__setattr__(value, "__pydantic_private__", None)
        return value

    def new_tuple(self, stored: dict[str, Any]) -> Any:
        """Create a named tuple from the stored fields, without running the application's code."""
        return self.kind._make(self.completed(stored).values())

    def assign(self, value: Any, attributes: dict[str, Any]) -> None:
        """Set attributes, even on a frozen object."""
        if self.is_model:
            private = self.kind.__private_attributes__
            hidden: dict[str, Any] = value.__pydantic_private__ or {}
            if private:
                object.__setattr__(value, "__pydantic_private__", hidden)
            for name, item in attributes.items():
                (hidden if name in private else vars(value))[name] = item
            return
        assign = msgspec.structs.force_setattr if self.is_struct else object.__setattr__
        for name, item in attributes.items():
            assign(value, name, item)

    def completed(self, stored: dict[str, Any]) -> dict[str, Any]:
        """Return the values of all fields, in declaration order. Fields missing from `stored` get
        their defaults."""
        fields: dict[str, Any] = {}
        for name, field in self.fields.items():
            if name in stored:
                fields[name] = stored[name]
            elif not field.has_default:
                raise TypeError(f"the stored {self.kind.__name__} lacks the field `{name}`")
            elif field.is_varying:
                raise varying_default(self.kind, name)
            elif self.is_model:
                info = self.kind.model_fields[name]
                fields[name] = info.get_default(call_default_factory=True, validated_data=fields)
            else:
                fields[name] = field.factory() if field.factory else field.constant
        return fields

    def run_hook(self, value: Any, stored: Collection[str]) -> None:
        """Run `__post_init__` to recreate the attributes that are not in `stored`."""
        if self.hook is not None:
            run_again(self.hook, value, *([None] if self.is_model else []), stored=stored)


def varying_default(kind: type, name: str) -> TypeError:
    """Return the error for a stored value that lacks a field. The field's default cannot be used,
    because it would differ between members."""
    return TypeError(
        f"the stored {kind.__name__} lacks the field `{name}`, whose default varies: give it a "
        "constant default, and pass the value where the object is made"
    )


@per_type
def record_of(kind: Any) -> Record | None:
    """Return the `Record` (metadata) of a dataclass, named tuple, msgspec Struct or pydantic model.
    Return None for any other class."""
    marks = ("__dataclass_fields__", "__struct_fields__", "_field_defaults")
    return Record(kind) if is_model(kind) or any(hasattr(kind, it) for it in marks) else None


def _fields(kind: Any) -> list[Field]:
    def default(value: Any, none: Any) -> Any:
        return NO_DEFAULT if value is none else value

    if is_model(kind):
        return [
            Field(name, NO_DEFAULT if it.is_required() else it.default, it.default_factory)
            for name, it in kind.model_fields.items()
        ]
    if issubclass(kind, msgspec.Struct):
        return [
            Field(
                it.name, default(it.default, msgspec.NODEFAULT), it.default_factory, it.encode_name
            )
            for it in msgspec.structs.fields(kind)
        ]
    if dataclasses.is_dataclass(kind):
        return [
            Field(it.name, default(it.default, dataclasses.MISSING), it.default_factory)
            for it in dataclasses.fields(kind)
        ]
    return [Field(name, kind._field_defaults.get(name, NO_DEFAULT), None) for name in kind._fields]


def _converted(annotation: Any, default: Any) -> Any:
    """Convert a field's default value to the field's annotated type, without running the
    application's code."""
    if default is not NO_DEFAULT and default is not None and default.__class__ is not annotation:
        with suppress(Exception):
            if not _has_code_or_rules(adapter(annotation).core_schema):
                value = adapter(annotation).validate_python(default)
                return NO_DEFAULT if value.__class__ is default.__class__ else value
    return NO_DEFAULT


def _has_code_or_rules(schema: Any) -> bool:
    """Whether pydantic does more than check and convert the declared fields for this schema. It may
    call custom functions, such as validators. It may compare a value with the clock, as for
    `FutureDate`. Or it may keep or forbid unknown fields, instead of ignoring them."""
    if schema.__class__ in (list, tuple):
        return any(map(_has_code_or_rules, schema))
    if schema.__class__ is not dict:
        return False
    if any(schema.get(key) for key in ("function", "now_op", "post_init", "custom_init")):
        return True
    if schema.get("extra_fields_behavior", "ignore") != "ignore":
        return True
    return any(_has_code_or_rules(part) for key, part in schema.items() if key != "metadata")


def _has_serializer(schema: Any) -> bool:
    if schema.__class__ in (list, tuple):
        return any(map(_has_serializer, schema))
    if schema.__class__ is not dict:
        return False
    own = schema.get("serialization")
    function = own.get("function") if own.__class__ is dict else None
    module = getattr(function, "__module__", None) or ""
    if function and module.partition(".")[0] != "pydantic":
        return True
    return any(_has_serializer(part) for key, part in schema.items() if key != "metadata")


@per_type
def _blank_struct(kind: Any) -> Any:
    """Create a Struct whose fields are all None. A temporary subclass bypasses `__post_init__`."""
    fields = dict.fromkeys(kind.__struct_fields__)
    if not hasattr(kind, "__post_init__"):
        return kind(**fields)

    def nothing(_: object) -> None:
        pass

    value = kind.__class__(kind.__name__, (kind,), {"__post_init__": nothing})(**fields)
    msgspec.structs.force_setattr(value, "__class__", kind)
    return value


@per_type
def adapter(annotation: Any) -> Any:
    """Return pydantic's `TypeAdapter` for a type. This is called only if the application uses
    pydantic models."""
    import pydantic  # noqa: PLC0415

    return pydantic.TypeAdapter[Any](annotation)
