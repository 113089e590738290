"""A common interface to record classes: dataclasses, named tuples, Structs and pydantic models."""

import dataclasses
import inspect
import sys
import time
from collections.abc import Iterable
from contextlib import suppress
from functools import cached_property
from types import MemberDescriptorType
from typing import Any

import msgspec

from .compare import is_identical
from .hooks import assigned_by, run_again
from .parts import _SIMPLE, is_model, other_attributes, per_type

# The time between the two calls of a default factory, so that a factory that reads a clock gives
# two different results.
_CLOCK_SECONDS = 0.001
_copy_struct = inspect.getattr_static(msgspec.Struct, "__copy__")


class Field:
    """A field of a dataclass, named tuple, msgspec Struct or pydantic model, or a model's private
    attribute. `info` is what the class's own library reports about it."""

    def __init__(self, kind: Any, name: str, info: Any) -> None:
        self._kind, self.name = kind, name
        #: The key under which msgspec or pydantic serializes the field.
        self.key: str = getattr(info, "encode_name", name)
        # A dataclass may have `pydantic.Field(...)` as a default.
        self._info = info = info.default if type(info.default).__name__ == "FieldInfo" else info
        self.factory: Any = info.default_factory if callable(info.default_factory) else None
        self._is_constant = self.factory is None
        self.has_default = self.factory is not None or not _means_no_default(info.default)
        #: Whether pydantic may need the field to choose among the classes of a union.
        self.is_tag = "Literal" in repr(getattr(info, "annotation", None))
        self.may_be_excluded = any(getattr(info, it, None) for it in ("exclude", "exclude_if"))

    def default(self, earlier: dict[str, Any]) -> Any:
        """Return the default for an object whose `earlier` fields are known. Raise TypeError if
        there is none, or if it would differ between members."""
        if not self.has_default:
            raise TypeError(f"the stored {self._kind.__name__} lacks the field `{self.name}`")
        value = self._new_default(earlier)
        if not self._is_constant:
            time.sleep(_CLOCK_SECONDS)
            if not is_identical(value, self._new_default(earlier), keeps_sharing=False):
                raise varying_default(self._kind, f"`{self.name}`")
            self._is_constant = True
        config = getattr(self._kind, "model_config", {})
        if getattr(self._info, "validate_default", None) or config.get("validate_default"):
            return self._converted(value)
        return value

    def _new_default(self, earlier: dict[str, Any]) -> Any:
        if getattr(self._info, "default_factory_takes_validated_data", False):
            return self.factory(earlier)
        if self.factory is not None:
            return self.factory()
        # pydantic gives each object a copy of a mutable default.
        is_pydantic = hasattr(self._info, "get_default")
        return self._info.get_default() if is_pydantic else self._info.default

    def _converted(self, value: Any) -> Any:
        """Return `value` as pydantic converts it to the field's type, such as 0.0 for 0."""
        with suppress(Exception):
            return self._converter.model_validate({"value": value}, by_name=True).value
        return value

    @cached_property
    def _converter(self) -> Any:
        """A model that has only this field, with the same options such as `use_enum_values`."""
        config, annotation = self._kind.model_config, self._info.rebuild_annotation()
        return sys.modules["pydantic"].create_model("Default", __config__=config, value=annotation)

    def is_default(self, value: Any, *, may_call: bool = False) -> bool:
        """Return whether `value` is identical to this field's constant default. A factory of
        numbers or strings may hand out ids, so it is called only with `may_call`."""
        kind = value.__class__
        may_count = self.factory and kind in (int, float, str) and self.factory is not kind
        if may_count and not may_call:
            return False
        if kind not in self._constants:
            return False
        default = self._constants[kind]
        if kind in (list, dict, set) and not (value and default):
            return not (value or default)
        if kind in _SIMPLE and (kind is not float or value != default):
            return bool(value == default)
        return value is default or is_identical(value, default)

    @cached_property
    def _constants(self) -> dict[type, Any]:
        """The constant default, as it is given and as pydantic converts it, by type."""
        with suppress(Exception):
            default = self.default({})
            return {it.__class__: it for it in (self._converted(default), default)}
        return {}


class Record:
    """The codec's metadata about one dataclass, named tuple, Struct or pydantic model class."""

    def __init__(self, kind: Any) -> None:
        self.kind = kind
        self.is_model = is_model(kind)
        self.is_struct = hasattr(kind, "__struct_fields__")
        self.is_tuple = hasattr(kind, "_field_defaults")
        self.fields = {name: Field(kind, name, it) for name, it in _fields(kind).items()}
        #: The fields that msgspec stores under another name, which may be their former one.
        self.renamed = {it.key: it.name for it in self.fields.values() if it.key not in self.fields}
        private = getattr(kind, "__private_attributes__", {})
        self.private = {name: Field(kind, name, it) for name, it in private.items()}
        #: Whether this model has a custom serializer for any of its parts.
        self.has_serializer = self.is_model and _has_serializer(kind.__pydantic_core_schema__)
        self._hook: Any = getattr(kind, "__post_init__", None)
        if self.is_model:
            self._hook = kind.model_post_init if kind.__pydantic_post_init__ else None
        #: These names are stored with each value, so they must be the same in every release.
        self.assigned_by_hook = assigned_by(self._hook, kind)

    @cached_property
    def is_always_readable(self) -> bool:
        """Whether decoding can make an object from any values of its fields, because it passes
        them to no code of the application. An object without values shows that."""
        kind, fields = self.kind, dict.fromkeys(self.fields)
        # A named tuple's `_make` calls the class's `__len__`.
        if self.is_tuple or self.private or hasattr(kind, "__del__"):
            return False
        members = (inspect.getattr_static(kind, name, None) for name in fields)
        if any(hasattr(it, "__set__") and type(it) is not MemberDescriptorType for it in members):
            return False
        try:
            self.assign(self.blank(), fields)
        except Exception:
            return False
        return True

    def others(self, value: Any) -> dict[str, Any]:
        """Return the attributes of `value` that its class does not declare as fields."""
        return other_attributes(value, self.fields)

    def blank(self) -> Any:
        """Create an instance with no attributes set, without running the application's code such as
        `__init__`."""
        if self.is_struct:
            # The class's own `__copy__` may return the same object.
            return _copy_struct(_blank_struct(self.kind))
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
            hidden: dict[str, Any] = value.__pydantic_private__ or {}
            if self.private:
                object.__setattr__(value, "__pydantic_private__", hidden)
            for name, item in attributes.items():
                (hidden if name in self.private else vars(value))[name] = item
            return
        assign = msgspec.structs.force_setattr if self.is_struct else object.__setattr__
        for name, item in attributes.items():
            assign(value, name, item)

    def completed(self, stored: dict[str, Any]) -> dict[str, Any]:
        """Return the values of all fields, in declaration order. Fields missing from `stored` get
        their defaults."""
        fields: dict[str, Any] = {}
        for name, field in self.fields.items():
            fields[name] = stored[name] if name in stored else field.default(fields)
        return fields

    def run_hook(self, value: Any, stored: Iterable[str]) -> None:
        """Run `__post_init__` to create the attributes that are not in `stored`."""
        if self._hook is not None:
            needed = self.assigned_by_hook.difference(stored)
            run_again(self._hook, value, *([None] if self.is_model else []), needed=needed)


def varying_default(kind: type, field: str) -> TypeError:
    """Return the error for a stored value that lacks a field. The field's default cannot be used,
    because it would differ between members."""
    return TypeError(
        f"the stored {kind.__name__} lacks the field {field}, whose default varies: give it a "
        "constant default, and pass the value where the object is made"
    )


@per_type
def record_of(kind: Any) -> Record | None:
    """Return the `Record` (metadata) of a dataclass, named tuple, msgspec Struct or pydantic model.
    Return None for any other class."""
    marks = ("__dataclass_fields__", "__struct_fields__", "_field_defaults")
    return Record(kind) if is_model(kind) or any(hasattr(kind, it) for it in marks) else None


def _fields(kind: Any) -> dict[str, Any]:
    if is_model(kind):
        return dict(kind.model_fields)
    if issubclass(kind, msgspec.Struct):
        return {it.name: it for it in msgspec.structs.fields(kind)}
    if dataclasses.is_dataclass(kind):
        return {it.name: it for it in dataclasses.fields(kind)}
    defaults = dict.fromkeys(kind._fields, dataclasses.MISSING) | kind._field_defaults
    return {name: dataclasses.field(default=it) for name, it in defaults.items()}


def _means_no_default(default: object) -> bool:
    is_undefined = type(default).__name__ == "PydanticUndefinedType"
    return is_undefined or default is dataclasses.MISSING or default is msgspec.NODEFAULT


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
    import pydantic  # noqa: PLC0415 - it is optional

    return pydantic.TypeAdapter[Any](annotation)
