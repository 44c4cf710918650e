// What the dashboard's files hand to each other.

// ---- Elements, views and forms ----

type Texts = Record<string, string>;
type Child = Node | string | number | false | null | undefined | Child[];
type Attributes = Record<string, string | number | boolean>;
type ElementOf<Tag> = Tag extends keyof HTMLElementTagNameMap ? HTMLElementTagNameMap[Tag] : SVGElement;

// The part of the address behind the view's name, and changes to it.
type State = Texts;
type Changes = Record<string, string | number | null>;
interface Place { view: string; state: State }

interface View { tone?: string; title?: Child; detail?: Child; buttons?: Child; fields?: SearchField[]; verb?: string; cards?: Child; stale?: boolean }
interface SearchField { name: string; label: string; options?: string[] }

interface Login { user: string; header: string }
type Act = <Name extends string, Verb extends Word>(command: [Name, Verb, ...Word[]]) => Promise<ReplyTo<[Name, Verb]>>;

interface Form {
  title: Child; about?: Child; fields?: Field[]; verb: string; danger?: boolean; local?: boolean;
  run: (values: Texts, act: Act) => string | Promise<string | Element[]>;
}

interface Field {
  name: string; label: string; hint?: string; value?: string; only?: string; rows?: number; half?: boolean;
  options?: Choices; suggestions?: string[]; attributes?: Attributes;
}
type Choices = [value: string, words: Child][];

// ---- The cluster, put together from all nodes' reports ----

interface SpaceViews { name: string; facts: SpaceReport; lead?: SpaceReport; views: Map<number, SpaceReport>; lags: Map<number, number>; unsentMs?: number }
interface PeerLink { a: number; b: number; up?: boolean; flapping: boolean; relayed: boolean; roundTripUs: number }
interface LogEvent { title: string; detail: string; level: string; ageMs: number; ids: number[] }
interface SlowCommand { command: string; took_us: number; id: number; ageMs: number }
interface Trend { report: NodeReport; rates: number[]; processor?: number }

interface ConnectorMachine extends ConnectorReport { id: number; age: number }
interface Connector extends ConnectorName { state: string; alert: boolean; holder?: ConnectorMachine; machines: ConnectorMachine[]; successes: number[] }

// ---- Alarms and readings ----

type InSpace<Item> = Item & { space: Space };
type Subject = [view: string, state: State, words: string];
interface OpenAlarm extends Alarm { subject?: Subject }
interface OpenAlarms { alarms: OpenAlarm[]; failures: Error[] }
interface PastEvent extends Omit<RuleEvent, "at"> { entry: string; at: number }
interface AlarmPeriod { rule: string; kind: string; from: number | null; to: number | null }

interface Reading { id: string; key: string; entity?: Entity; housekeeping: boolean }
interface Present extends Reading { time?: number; value?: string; description: Description; isOld: boolean; trend: number[][]; order?: Order; output?: Output; failure?: Error }
// `dated` is the reading whose age the row shows, and `below` has a line of its own.
interface Appliance { title?: string; dated?: Present; value: Child; controls?: Child; below?: Child }
interface Pin { member: string; kind: string; what: string }

// ---- Plots ----

interface Series extends SeriesInfo { key: string; space: string; description: Description; first: number; last?: number; value?: string }

type CalendarUnit = "hour" | "day" | "month";
interface Interval { from: number; to: number }
// Ranges of equal `name` may share what was read.
interface PlotRange extends Interval { step: number; name: unknown; start?: number; unit?: CalendarUnit; periods?: [from: number, to: number][] }
interface Note extends Interval { kind: string; words: string }

type Point = number[]; // time, low, mean, high
interface Curve { points: Point[]; notes?: Note[]; limits?: number[]; periods?: AlarmPeriod[]; failure?: Error }
interface Line extends Curve { name: string; series?: Series; newest: [time: number, value: string | number]; until?: number; silent: boolean }
interface Plot { range: PlotRange; lines: Line[]; notes?: Note[]; bare?: boolean }

interface QueryLine { name: string; labels: Texts; points: number[][] }
interface QueryOptions { space?: string; limit?: number }

type Painter = (context: CanvasRenderingContext2D, area: PlotArea, graph: Dygraph, plot: Plot, colourOf: (name: string) => string) => void;
