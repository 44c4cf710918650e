// The daemon's replies in RESP2, as far as the dashboard reads them. client.js gives each reply the type that its command has in
// the table Replies. Strings have one character for each byte, and times are in milliseconds.

type Reply = string | number | null | Error | Reply[];

// The literal keeps the checker from widening a command's words to `string`.
type Word = "" | (string & {}) | number;
type Command = [Word, ...Word[]];

type ReplyTo<C> = C extends ["TS.INFO", Word, "DESCRIPTION"] ? Flat<Description>
  : C extends ["TS.RANGE", ...Word[], "NOTES"] ? NotedSamples
  : C extends ["MQTT", "TOPICS", Word, "WHOLE"] ? Flat<Topic>
  : C extends ["NODE", "QUERY", "ALL", "PARTIAL", "TIMEOUT", Word, ...infer Inner] ? Pairs<number, ReplyTo<Inner> | Error>
  : C extends [infer Name extends keyof Replies, ...Word[]] ? Replies[Name]
  : C extends [infer Name extends string, infer Verb extends string, ...Word[]] ? Listed<`${Name} ${Verb}`>
  : Reply;
type Listed<Name> = Name extends keyof Replies ? Replies[Name] : Reply;
type RepliesTo<List> = { [Index in keyof List]: ReplyTo<List[Index]> | Error };
type ItemOf<List> = List extends Flat<infer Item>[] ? Item & object : never;

// Names and values in turn, for fieldsOf and pairsOf. The members exist only for the checker.
interface Flat<Fields> extends Array<Reply> { readonly fields: Fields }
interface Pairs<Name, Value> extends Array<Name | Value> { readonly pair: [Name, Value] }

interface Replies {
  "ACL USERS": string[];
  "ALARM ACK": number;
  "ALARM LIST": Flat<Alarm>[];
  "CONFIG GET": [name: string, value: string];
  "CONNECTOR LIST": Flat<{ name: string; "notify-news"?: string; "notify-prefix"?: string }>[];
  "CONNECTOR TEST": Flat<{ passed: Flag; answer: string }>;
  "DEVICE CONNECTIONS": Flat<Connection>[];
  "DEVICE ENTITIES": Flat<Entity>[];
  "DEVICE FIND": Flat<Device>[]; // with FULL
  "DEVICE GET": Flat<Device> | null;
  "DEVICE ORDERS": Flat<{ orders: Flat<Order>[]; outputs?: Flat<Output>[] }>;
  "DEVICE ROLLOUTS": Flat<Rollout>[];
  "DEVICE STATS": Flat<DeviceStats>;
  "DEVICE WITHDRAWN": Flat<Withdrawn>[];
  GETRANGE: string;
  INFO: string;
  "MQTT CLIENTS": Flat<MqttClient>[];
  "MQTT LINKINFO": Flat<LinkInfo>[];
  "MQTT TOPICS": Flat<Topic>[];
  "NODE COSTS": Flat<Cost>[];
  "NODE LEVEL": Flat<{ level: number }>;
  "NODE REFUSALS": Pairs<number, Flat<Refusal>[] | Error>;
  PTTL: number;
  "RULE LIST": Flat<Rule>[];
  SCAN: [cursor: string, names: string[]];
  "SPACE LIST": Flat<Space>[];
  STRLEN: number;
  "TS.GET": Sample | [];
  "TS.INFO": Flat<SeriesInfo>;
  "TS.QUERYINDEX": string[];
  "TS.RANGE": Sample[];
  "TS.REVRANGE": Sample[];
  TYPE: string;
  "UPLINK LIST": Flat<Uplink>[];
  XREVRANGE: [entry: string, fields: Flat<RuleEvent>][]; // of a rule's stream
  ZRANGE: string[];
}

type Flag = 0 | 1;

interface Space { name: string; protocol: string; prefix?: string; readable?: Flag; why?: string; keys?: number; bytes?: number }

// ---- Devices ----

type Presence = "online" | "sleeping" | "offline" | "lost" | "unknown";
type DeviceStats = Record<Presence | "devices", number>;
type DeviceText = "name" | "kind" | "manufacturer" | "model" | "firmware" | "place" | "longitude" | "latitude" | "via" | "user" | "adopted";

interface Device extends Record<DeviceText, string | null> {
  id: string; capabilities: string[]; labels: Pairs<string, string>; disabled: Flag; secret: Flag; certificate: Flag;
  presence: Presence; since: number; seen: number;
  every: number; // in seconds
  desired: string; reported: string; delta: string; "desired-version": number; "reported-version": number; synced: Flag;
}

interface Entity {
  key: string; source: string; title: string; unit: string; component: string; class: string; series: string; problem: string;
  heard: number; housekeeping: Flag; disabled: Flag; command: string; sends: [word: string, payload: string][];
  name: string; role: "reading" | "setting" | "part" | "main"; appliance: string; low: string; high: string; step: string; topics: string[][];
}

interface Withdrawn { id: string; name: string }

interface Connection { node: number; address: string; began: number; ended: number; open: Flag; why: string }
interface Output { id: string; point: string; wanted: string; reason: string; rule: string; until: number; trouble: string; why: string; wishes: Flat<{ rule: string; wants: string }>[] }
interface Order { id: string; point: string; value: string; state: string; why: string; given: number }

interface Rollout {
  name: string; state: string; patch: string;
  devices: number; done: number; failed: number; "timed-out": number; lost: number; "under-way": number;
}

interface Cost {
  kind: string; name: string; over: string; example: string; estimated: Flag;
  percent: number; series: number; memory: number; history: number; retained: number; queued: number;
}

// ---- MQTT ----

interface MqttClient { id: string; node: number; address: string; expiry: number; subscriptions: number; backlog: number; dropped: number | null }
interface Refusal { action: string; id: string; user: string; address: string; object: string; why: string; count: number; age: number }
// A branch has only its name.
interface Topic { name: string; payload?: string; size?: number; retained?: Flag; messages?: number; age?: number }
interface LinkInfo { link: string[]; state: string; failed: Flat<Tally>; unread: Flat<Tally> }
interface Tally { count: number; time: number; topic: string; reason: string }

// ---- Series ----

type Sample = [time: number, value: string];
type NotedSamples = [rows: Sample[], notes: [kind: string, from: number, to: number, words: string][]];
type Labels = [name: string, value: string][];

interface Description { title?: string; unit?: string; type?: "gauge" | "counter" | "state"; hold?: string; valid?: string; offset?: string; scale?: string; words?: string[] }
interface SeriesInfo { labels: Labels; firstTimestamp: number; lastTimestamp: number; totalSamples: number; memoryUsage: number; retentionTime: number }

interface Uplink {
  name: string; type: string; source: string | string[];
  depth: number; age: number; sent: number; lost: number; rejected: number; "last-success": number;
}

// ---- Rules and alarms ----

interface Rule {
  name: string; type: "series" | "query" | "stream" | "devices" | "health" | "external"; state: string; error: string | null;
  source: string | string[] | null; when: string | null; aggregation: string | null;
  above: string | null; below: string | null; clear: string | null; outside: string[]; valid: string[];
  window: number; every: number; for: number; late: number; idle: number; still: number; change: number; remind: number; unknown_after: number | null;
  to: string | null; maxlen: number; severity: string | null; say: string | null; call: string | null; publish: string | null; keys: string | null;
  desire: string[]; remarks?: string[] | null; quiet?: Flat<{ pattern: string; during: string; zone: string; until: number }>[];
  series: number; inputs: number; events: number; failed: number; alarms?: number; unknown: number;
  firing: number; absent: number; firing_series: string[]; absent_series: string[];
}

interface Alarm {
  rule: string; id: number; series: string; text: string; severity: string; state: "firing" | "acknowledged" | "resolved" | "shelved";
  since: number; shelved_until: number; user: string | null; comment: string | null; note?: string;
}

// Any program may add to a stream, so any field may be missing.
type RuleEvent = Partial<Record<"rule" | "id" | "event" | "series" | "time" | "text" | "user" | "comment" | "at" | "note", string>>;
