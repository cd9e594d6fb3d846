/** The character range of an expression in the query string. `end` is exclusive. */
export interface Span {
  readonly start: number;
  readonly end: number;
}

/** The type of an expression. "vector" is an instant vector, and "matrix" is a range vector. */
export type ValueType = "scalar" | "vector" | "matrix" | "string";

/** A label matcher. An absent label counts as `""`, and `__name__` is the metric name. Regular expressions are anchored RE2. */
export interface LabelMatcher {
  readonly label: string;
  readonly type: "=" | "!=" | "=~" | "!~";
  readonly value: string;
}

/** A computed duration, such as `5m + 1m`. Its value is in the sibling field, such as `rangeMs` for `rangeExpression`. */
export interface DurationExpression {
  /** The expression, formatted. */
  readonly text: string;
  /** Whether it calls `range()`, so that its value depends on the start and the end of the query. */
  readonly usesRange: boolean;
}

/** The `offset` and `@` modifiers of a selector or subquery. */
export interface TimeShift {
  readonly offsetMs: number;
  readonly offsetExpression?: DurationExpression;
  /** The `@` modifier: a timestamp in milliseconds since the Unix epoch, or the start or end of the query's range. */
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

/** `name{label="value"}` selects the latest sample of each series at the evaluation time. */
export interface VectorSelector extends Span, TimeShift {
  readonly kind: "vectorSelector";
  /** The metric name, if given. It is also included in `matchers`. */
  readonly name: string | undefined;
  readonly matchers: readonly LabelMatcher[];
}

/** `selector[5m]` selects the samples in a window before the evaluation time. `offset` and `@` are stored on the selector. */
export interface MatrixSelector extends Span {
  readonly kind: "matrixSelector";
  readonly selector: VectorSelector;
  readonly rangeMs: number;
  readonly rangeExpression?: DurationExpression;
}

/** `expression[1h:5m]` evaluates an expression at regular steps in a window before the evaluation time. */
export interface Subquery extends Span, TimeShift {
  readonly kind: "subquery";
  readonly body: Expression;
  readonly rangeMs: number;
  readonly rangeExpression?: DurationExpression;
  /** Undefined if the subquery uses the default step. */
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

/** The vector matching clause of a binary operator. */
export interface Matching {
  /** Whether only {@link Matching.labels} are compared (`on`), or all but these (`ignoring`). */
  readonly on: boolean;
  readonly labels: readonly string[];
  /** The "many" side of a many-to-one match, from `group_left` or `group_right`. */
  readonly many: "left" | "right" | undefined;
  /** Labels that the result copies from the "one" side. */
  readonly include: readonly string[];
}

export interface Binary extends Span {
  readonly kind: "binary";
  readonly operator: BinaryOperator;
  /** Makes `<` and `>` the operators `</` and `>/`, which filter the observations within each native histogram. */
  readonly trims?: boolean;
  readonly left: Expression;
  readonly right: Expression;
  /** Whether a comparison has the `bool` modifier, and so returns 0 or 1 instead of filtering. */
  readonly returnsBool: boolean;
  /** Undefined without `on` or `ignoring`, in which case all labels except the metric name are compared. */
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
  /** Undefined without `by` or `without`, in which case all series form one group. */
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
