// Items as ordinary JSON. A value keeps DynamoDB's form, {"SS":["a"]}, only where JSON would lose something: sets,
// binary data, numbers that a double cannot hold, and maps that look like such a form. Text may mix both forms.
import { badInput } from "./api";

export type Value = Record<string, unknown>;
export type Attributes = Record<string, Value>;

const isMap = (value: unknown): value is Record<string, unknown> =>
  typeof value === "object" && value !== null && Object.getPrototypeOf(value) === Object.prototype;
const isText = (value: unknown): boolean => typeof value === "string";
const isTexts = (value: unknown): boolean => Array.isArray(value) && value.every(isText);

// The content that each of DynamoDB's types takes.
const TYPES = new Map<string, (content: unknown) => boolean>([
  ["S", isText],
  ["N", isText],
  ["B", isText],
  ["SS", isTexts],
  ["NS", isTexts],
  ["BS", isTexts],
  ["BOOL", (content) => typeof content === "boolean"],
  ["NULL", (content) => content === true],
  ["L", Array.isArray],
  ["M", isMap],
]);

function looksTyped(map: Record<string, unknown>): boolean {
  const [first, second] = Object.entries(map);
  return first !== undefined && second === undefined && TYPES.get(first[0])?.(first[1]) === true;
}

function mapValues<From, To>(map: Record<string, From>, change: (value: From) => To): Record<string, To> {
  return Object.fromEntries(Object.entries(map).map(([name, value]) => [name, change(value)]));
}

export const plainItem = (item: Attributes): Record<string, unknown> => mapValues(item, plainValue);

export function plainValue(value: Value): unknown {
  const [type, content] = Object.entries(value)[0] ?? [];
  if (type === "S" || type === "BOOL") return content;
  if (type === "NULL") return null;
  if (type === "N" && String(Number(content)) === content) return Number(content);
  if (type === "L") return (content as Value[]).map(plainValue);
  if (type !== "M") return value;
  const map = plainItem(content as Attributes);
  return looksTyped(map) ? { M: map } : map;
}

class ExactNumber {
  constructor(readonly digits: string) {}
}

// JSON.parse rounds long numbers, so each number is replaced by its position in a list first.
function parseExactly(text: string): unknown {
  JSON.parse(text); // The replacement could make valid JSON of 007.
  const numbers: ExactNumber[] = [];
  const indexed = text.replace(/"[^"\\]*(?:\\.[^"\\]*)*"|-?\d[\d.eE+-]*/g, (token) =>
    token.startsWith('"') ? token : String(numbers.push(new ExactNumber(token)) - 1),
  );
  return JSON.parse(indexed, (_, value: unknown) => (typeof value === "number" ? numbers[value] : value));
}

function typedValue(plain: unknown): Value {
  if (plain instanceof ExactNumber) return { N: plain.digits };
  if (typeof plain === "string") return { S: plain };
  if (typeof plain === "boolean") return { BOOL: plain };
  if (Array.isArray(plain)) return { L: plain.map(typedValue) };
  if (!isMap(plain)) return { NULL: true };
  if (!looksTyped(plain)) return { M: mapValues(plain, typedValue) };
  if (isMap(plain["M"])) return { M: mapValues(plain["M"], typedValue) };
  return "L" in plain ? typedValue(plain["L"]) : plain;
}

// The browser says where the mistake is, which a node does not.
export function expectJson(text: string): void {
  try {
    JSON.parse(text);
  } catch (error) {
    throw badInput(`This is not valid JSON: ${error instanceof Error ? error.message : ""}`);
  }
}

export function parseItem(text: string): Attributes {
  expectJson(text.trim());
  const item = parseExactly(text.trim());
  if (isMap(item)) return mapValues(item, typedValue);
  throw badInput('Write a JSON object, such as {"name": "Ann", "age": 7}.');
}

// Reads 7, true and "7" as JSON, and anything else as text.
export function guessValue(text: string): Value {
  try {
    return typedValue(parseExactly(text));
  } catch {
    return { S: text };
  }
}
