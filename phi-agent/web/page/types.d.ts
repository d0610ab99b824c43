// The documents of src/cli/web/documents.rs, and the types that several files share.

type Tone = "bad" | "doubt" | "idle" | "good";

interface State {
  answer: Answer;
  tiles: Tile[];
  timeline: { since: string; entries: Entry[] };
  links: Matrix[];
  outage: string | null;
  demo?: Process[];
}

/** What the stream has said so far. Each of the other fields can come before the first state. */
interface News {
  state?: State;
  /** Whether the server does not answer. */
  isLost: boolean;
  /** Why its agent does not answer. */
  outage: string | null;
  demo?: Process[];
}

interface Answer {
  host: string;
  host_id: string;
  cluster: string;
  summary: string;
  is_informed: boolean;
  is_catching_up: boolean;
  setup: string | null;
  notes: string[];
  cut_off: string | null;
  services_doubt: string | null;
  problems: Finding[];
  problem_count: number;
  threshold: number;
  suspicion: [string, number][];
}

interface Finding {
  subject: string | null;
  title: string;
  since: string | null;
  victims: string[];
  problem: {
    problem: string;
    name: string | null;
    id: string | null;
    service?: string;
    what: string;
    advice: string;
    finding?: { kind: string; label: string | null; ids: string[] };
  };
}

interface Matrix {
  label: string | null;
  groups: Group[];
  cells: Cell[];
}

interface Group {
  value: string;
  id?: string;
  members: number;
  unheard: number;
}

type Cell = Record<"from" | "to" | "links" | "cut" | "lossy" | "slow", number> &
  Record<"loss" | "rtt_s", number | null>;

interface Tile {
  id: string;
  name: string;
  addr: string;
  tone: Tone;
  state: string;
  labels: Record<string, string>;
  has_left: boolean;
  services: Service[];
}

interface Service {
  name: string;
  tone: Tone;
  state: string;
  why?: string;
}

interface Entry {
  time: string;
  id: string;
  name: string;
  tone: Tone;
  text: string;
}

interface Sight {
  phi: number | null;
  last_heartbeat_age_s: number | null;
  patience: { length_s: number } | null;
}

interface Detail {
  member: Sight & {
    id: string;
    name: string;
    state: string;
    is_self: boolean;
    observed: boolean;
    link_fault: string | null;
    accused_by?: string[];
    told_by?: (Sight & { by: string })[];
  };
  report: Record<"why" | "advice" | "namesakes", string[]> &
    Record<"headline" | "who" | "runs" | "seen" | "wait" | "warnings", string | null>;
  link: [string | null, string | null];
  services: Entry[];
  charts: Charts;
  entries: Entry[];
}

interface Charts {
  window_s: number;
  samples: Sample[];
  end: string | null;
}

interface Sample {
  age_s: number;
  phi: number;
  rtt_s: number | null;
  loss: number | null;
}

interface Process {
  name: string;
  state: "running" | "paused" | "killed";
}

/** A row of the record of outages. */
type RowWords = Record<"who" | "from" | "until" | "length" | "why", string>;

interface RowList {
  rows: RowWords[];
  note: string | null;
}

/** Steps of a bar that look alike, with the height of each kind of time, from 0 to 100. */
interface Run {
  steps: number;
  heights: number[];
}

interface Bar extends Record<"who" | "share", string> {
  sums: string[];
  runs: Run[];
}

interface Picture {
  axis: string[];
  services: Bar[];
  parts: Bar[];
  more: number;
  unseen: RowWords[];
  notes: string[];
}

/** What a tab shows. It is the fragment of the address. */
type Route = Partial<Record<"view" | "member" | "group" | "q" | "hours", string>>;

type Props = Record<string, string | number | boolean | undefined | ((event: Event) => void)>;
type Child = View | string | false | null | undefined;

/** The description of an element. */
interface View {
  tag: string;
  props: Props;
  children: (View | string)[];
}
