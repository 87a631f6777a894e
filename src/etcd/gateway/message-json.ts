/**
 * Converts a message to etcd's JSON in one pass. protobufjs would need two copies of the message
 * for that, and its base64 encoder is many times slower than Node's.
 */
import protobuf from "protobufjs/light.js";

type Int64 = Pick<protobuf.Long, "high" | "low">;

/** Omits the fields that have their default value. */
export function jsonOf(type: protobuf.Type, message: object): object {
  const json: Record<string, unknown> = {};
  for (const field of type.fieldsArray) {
    const given = (message as Readonly<Record<string, unknown>>)[field.name];
    if (given === undefined || given === null) continue;
    field.resolve();
    if (field.repeated) {
      const items = given as readonly unknown[];
      if (items.length > 0) json[field.name] = items.map(item => valueJson(field, item));
      continue;
    }
    const value = valueJson(field, given);
    if (!isDefault(field, value)) json[field.name] = value;
  }
  return json;
}

function valueJson({ type, resolvedType }: protobuf.Field, value: unknown): unknown {
  if (resolvedType instanceof protobuf.Type) return jsonOf(resolvedType, value as object);
  if (resolvedType !== null) return resolvedType.valuesById[value as number] ?? value;
  switch (type) {
    case "bytes":
      return typeof value === "string"
        ? Buffer.from(value, "latin1").toString("base64")
        : Buffer.from(value as Uint8Array).toString("base64");
    case "int64":
    case "uint64":
      return digitsOf(value as Int64 | number, type === "int64");
    case "int32":
      return (value as number) | 0;
    case "uint32":
      return (value as number) >>> 0;
    default:
      return value;
  }
}

function digitsOf(value: Int64 | number, isSigned: boolean): string {
  if (typeof value === "number" && value >= 0 && Number.isSafeInteger(value)) return String(value);
  const bits =
    typeof value === "number"
      ? BigInt(Math.trunc(value))
      : (BigInt(value.high) << 32n) | BigInt(value.low >>> 0);
  return String(isSigned ? BigInt.asIntN(64, bits) : BigInt.asUintN(64, bits));
}

function isDefault({ long, resolvedType }: protobuf.Field, value: unknown): boolean {
  if (resolvedType instanceof protobuf.Enum) return value === resolvedType.valuesById[0];
  return long ? value === "0" : value === "" || value === 0 || value === false;
}
