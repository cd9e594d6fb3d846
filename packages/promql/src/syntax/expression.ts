/** Where an expression is in the text of its query: characters from `start` up to `end`. */
export interface Span {
  readonly start: number;
  readonly end: number;
}

/** What an expression gives: a number an instant, series with a value an instant, series with samples of a range, a text. */
export type ValueType = "scalar" | "vector" | "matrix" | "string";

/** A condition on a label; an absent label is `""`, and `__name__` is the metric's name. Expressions are RE2's, and anchored. */
export interface LabelMatcher {
  readonly label: string;
  readonly type: "=" | "!=" | "=~" | "!~";
  readonly value: string;
}

/** A duration that is computed, such as `5m + 1m`. Its value is in the field of milliseconds beside it. */
export interface DurationExpression {
  /** The expression, formatted. */
  readonly text: string;
  /** Whether it calls `range()`, so that its value depends on the start and the end of the query. */
  readonly usesRange: boolean;
}

/** What moves the instant that a selector or a subquery looks at. */
export interface TimeShift {
  readonly offsetMs: number;
  readonly offsetExpression?: DurationExpression;
  /** A fixed instant of `@`, in milliseconds since the Unix epoch, or an end of the query's range. */
  readonly at: number | "start" | "end" | undefined;
}

export interface NumberLiteral extends Span {
  readonly kind: "number";
  readonly value: number;
}

export interface StringLiteral extends Span {
  readonly kind: "string";
  readonly value: string;
}

/** `name{label="value"}`: the last sample of each series at an instant. */
export interface VectorSelector extends Span, TimeShift {
  readonly kind: "vectorSelector";
  /** The name in front of the braces; it is among the matchers, too. */
  readonly name: string | undefined;
  readonly matchers: readonly LabelMatcher[];
}

/** `selector[5m]`: the samples of each series before an instant. The selector's shift applies. */
export interface MatrixSelector extends Span {
  readonly kind: "matrixSelector";
  readonly selector: VectorSelector;
  readonly rangeMs: number;
  readonly rangeExpression?: DurationExpression;
}

/** `expression[1h:5m]`: an expression's values at instants before an instant. */
export interface Subquery extends Span, TimeShift {
  readonly kind: "subquery";
  readonly body: Expression;
  readonly rangeMs: number;
  readonly rangeExpression?: DurationExpression;
  /** Undefined for the default. */
  readonly stepMs: number | undefined;
  readonly stepExpression?: DurationExpression;
}

export interface Parentheses extends Span {
  readonly kind: "parentheses";
  readonly body: Expression;
}

export interface Unary extends Span {
  readonly kind: "unary";
  readonly operator: "+" | "-";
  readonly body: Expression;
}

export type ArithmeticOperator = "+" | "-" | "*" | "/" | "%" | "^" | "atan2";
export type ComparisonOperator = "==" | "!=" | "<" | "<=" | ">" | ">=";
export type SetOperator = "and" | "or" | "unless";
export type BinaryOperator = ArithmeticOperator | ComparisonOperator | SetOperator;

/** Which series of two vectors belong together. */
export interface Matching {
  /** Whether only {@link Matching.labels} are compared (`on`), or all but these (`ignoring`). */
  readonly on: boolean;
  readonly labels: readonly string[];
  /** The side that may have several series for one of the other: `group_left` or `group_right`. */
  readonly many: "left" | "right" | undefined;
  /** Labels that the result takes from the side with one series. */
  readonly include: readonly string[];
}

export interface Binary extends Span {
  readonly kind: "binary";
  readonly operator: BinaryOperator;
  readonly left: Expression;
  readonly right: Expression;
  /** Whether a comparison gives 0 or 1 instead of choosing. */
  readonly returnsBool: boolean;
  /** Undefined where nothing is said of it: all labels are compared. */
  readonly matching: Matching | undefined;
}

export type AggregationOperator =
  | "avg"
  | "bottomk"
  | "count"
  | "count_values"
  | "group"
  | "limitk"
  | "max"
  | "min"
  | "quantile"
  | "stddev"
  | "stdvar"
  | "sum"
  | "topk";

/** Labels by which series are grouped: only these (`by`), or all others (`without`). */
export interface Grouping {
  readonly without: boolean;
  readonly labels: readonly string[];
}

export interface Aggregation extends Span {
  readonly kind: "aggregation";
  readonly operator: AggregationOperator;
  readonly body: Expression;
  readonly parameter: Expression | undefined;
  /** Undefined where nothing is said of it: one group. */
  readonly grouping: Grouping | undefined;
}

export interface Call extends Span {
  readonly kind: "call";
  readonly name: string;
  readonly arguments: readonly Expression[];
}

/** A PromQL expression. */
export type Expression =
  | NumberLiteral
  | StringLiteral
  | VectorSelector
  | MatrixSelector
  | Subquery
  | Parentheses
  | Unary
  | Binary
  | Aggregation
  | Call;
