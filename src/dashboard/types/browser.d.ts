// What the checker's own description of a browser lacks.

// ---- What the dashboard hangs on the browser's objects ----

interface Element { plot?: Plot }
interface HTMLButtonElement { needs?: Command[] }
interface Error { status?: number }

// ---- What is newer than TypeScript 4.8 ----

interface Array<T> { findLast(test: (item: T) => unknown): T | undefined }
interface Window { trustedTypes?: { createPolicy(name: string, rules: { createHTML(words: string): string }): void } }

// ---- dygraphs, which the build adds ----

declare module "*/dygraph.min.js";

interface PlotArea { x: number; y: number; w: number; h: number }
type PlotRow = [Date, ...number[][]];

interface DygraphOptions {
  underlayCallback?: (context: CanvasRenderingContext2D, area: PlotArea, graph: Dygraph) => void;
  highlightCallback?: (event: MouseEvent, time: number) => void;
  file?: PlotRow[];
  [other: string]: unknown;
}

interface Dygraph {
  toDomXCoord(time: number): number;
  toDomYCoord(value: number): number;
  toDataXCoord(x: number): number;
  xAxisRange(): [from: number, to: number];
  getRowForX(time: number): number | null;
  setSelection(row: number | false): void;
  updateOptions(options: DygraphOptions): void;
  destroy(): void;
}

interface Window {
  Dygraph: { new (area: Element, rows: PlotRow[], options: DygraphOptions): Dygraph; PLUGINS: object[]; Plugins: Record<"Axes" | "Grid", object> };
}
