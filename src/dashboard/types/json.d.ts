// What the daemon sends as JSON, as far as the checked files read it.

// ---- /report and /events ----

interface Cluster { self: number; nodes: Member[] }

// One that is out of reach has no report, and says why.
interface Member {
  id: number; address: string; role: string; relay?: boolean; hub?: boolean;
  report?: NodeReport; age_ms?: number; why?: string; lost_ms?: number;
}

interface NodeReport {
  version: string; uptime_ms: number; commands: number; cpu_us: number; clients: number; troubles: string[];
  resident_bytes: number; data_bytes: number; buffer_bytes: number; fsync_us: number; written_bytes: number; daily_bytes?: number;
  flash_life_ms?: number; flash_advised_delay_ms?: number; flash_advised_life_ms?: number;
  battery?: number; charging?: boolean; energy?: string; catching_up?: boolean;
  spaces: SpaceReport[]; alarms?: AlarmCounts[]; devices?: DeviceCounts; health?: Health;
  mqtt?: { clients: number; received: number };
  connectors?: { version: number; defined: ConnectorName[]; here: ConnectorReport[] };
}

interface SpaceReport {
  name: string; protocol: string; prefix: string; keys: number; bytes: number; bytes_max: number;
  readable: boolean; writable: boolean; why_not?: string; gap_after_ms?: number; history?: HistoryReport;
  leader?: number; why_leader?: string; cause?: "start" | "link_lost" | "timeout" | "handover"; elected_ms?: number;
  tip?: number; final?: number; side_blocks?: number; pool_bundles?: number;
}

interface HistoryReport { bytes: number; limit: number; oldest_ms?: number; daily_bytes?: number; full_in_ms?: number; disk_full_in_ms?: number }
interface AlarmCounts extends Record<Alarm["state"], number> { space: string }
type DeviceCounts = Record<Presence | "registered", number>;

interface Health { leads: boolean; well: boolean; urgent: boolean; news: string[]; shelved: number; resolved: number; promises: SitePromise[]; advice?: Advice[] }
interface Advice { name: string; text: string }
interface SitePromise { name: string; state: string; alarm: boolean; text: string }

interface ConnectorName { name: string; kind: string }
interface ConnectorReport extends ConnectorName { holds: boolean; alert: boolean; state: string; words?: string; waiting: number; success_age_ms?: number }

// ---- /api/v1/query_range, whose times are in seconds ----

interface QueryAnswer {
  data?: { result: { metric: Texts; values: Sample[] }[] };
  notes?: { kind: string; from: number; to: number; text: string }[];
  error?: string; warnings?: string[]; infos?: string[];
}

// ---- /profiles.json ----

interface Profile { name: string; user: string; rights: string[]; refused_ids: string[]; setup: string[]; entities: string[][] }
