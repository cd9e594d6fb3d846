import { textOfValue } from "./format-value.ts";
import type { Branch, Command, Node, Operand, ParsedTemplate, Pipeline } from "./syntax.ts";
import { TemplateError } from "./template-error.ts";
import {
  type Functions,
  isStruct,
  isTrue,
  NamedValue,
  sortedEntries,
  type TemplateFunction,
  typeName,
  underlyingOf,
  type Value,
} from "./value.ts";

export interface Scope {
  readonly functions: Functions;
  /** The initial value of `.` and `$`. */
  readonly data: Value;
  /** Predefined variables. Their names include the `$`. */
  readonly variables: readonly (readonly [name: string, value: Value])[];
}

/** Limits on output size, executed actions and call depth, so that nested loops and recursion terminate. */
const charactersMax = 1_048_576;
const stepsMax = 1_000_000;
const callsMax = 100;

/** Executes a template and returns its output. @throws {TemplateError} */
export function execute(template: ParsedTemplate, { functions, data, variables }: Scope): string {
  const execution = new Execution(template, functions);
  execution.run(template.body, data, [["$", data], ...variables]);
  return execution.text;
}

type Variables = (readonly [name: string, value: Value])[];

/** The control flow that a `break` or `continue` action requests. */
type Jump = "break" | "continue" | undefined;

class Execution {
  text = "";
  readonly #template: ParsedTemplate;
  readonly #functions: Functions;
  #steps = 0;
  #calls = 0;

  constructor(template: ParsedTemplate, functions: Functions) {
    this.#template = template;
    this.#functions = functions;
  }

  /** @param variables - the variable stack, innermost last; this method modifies it */
  run(nodes: readonly Node[], dot: Value, variables: Variables): Jump {
    for (const node of nodes) {
      this.#step();
      const jump = this.#runNode(node, dot, variables);
      if (jump !== undefined) return jump;
    }
    return undefined;
  }

  #runNode(node: Node, dot: Value, variables: Variables): Jump {
    switch (node.kind) {
      case "text":
        this.#write(node.text);
        return undefined;
      case "action": {
        const value = this.#evaluate(node.pipeline, dot, variables);
        if (node.pipeline.variables.length === 0) this.#write(textOfValue(value));
        return undefined;
      }
      case "break":
      case "continue":
        return node.kind;
      case "template":
        this.#call(node.name, node.pipeline && this.#evaluate(node.pipeline, dot, variables));
        return undefined;
      case "range":
        return this.#range(node, dot, variables);
      default: {
        const outer = variables.length;
        const value = this.#evaluate(node.pipeline, dot, variables);
        const jump = isTrue(value)
          ? this.run(node.body, node.kind === "with" ? value : dot, variables)
          : this.run(node.otherwise, dot, variables);
        variables.length = outer;
        return jump;
      }
    }
  }

  #range(node: Branch, dot: Value, variables: Variables): Jump {
    const outer = variables.length;
    const { variables: names, assigns } = node.pipeline;
    const value = this.#evaluate({ ...node.pipeline, variables: [] }, dot, variables);
    let isEmpty = true;
    for (const [key, one] of entriesOf(value)) {
      isEmpty = false;
      this.#step();
      const given = names.length === 2 ? [key, one] : [one];
      for (const [i, name] of names.entries()) set(variables, name, given[i], assigns);
      const jump = this.run(node.body, one, variables);
      variables.length = outer;
      if (jump === "break") break;
    }
    return isEmpty ? this.run(node.otherwise, dot, variables) : undefined;
  }

  #call(name: string, dot: Value): void {
    const body = this.#template.defined.get(name);
    if (body === undefined) throw new TemplateError(`template ${JSON.stringify(name)} not defined`);
    if (++this.#calls > callsMax)
      throw new TemplateError(`templates call each other more than ${callsMax} levels deep`);
    this.run(body, dot, [["$", dot]]);
    this.#calls--;
  }

  #evaluate(pipeline: Pipeline, dot: Value, variables: Variables): Value {
    let last: readonly [] | readonly [Value] = [];
    for (const command of pipeline.commands) last = [this.#command(command, dot, variables, last)];
    const [value] = last;
    for (const name of pipeline.variables) set(variables, name, value, pipeline.assigns);
    return value;
  }

  #command([first, ...rest]: Command, dot: Value, variables: Variables, piped: readonly Value[]): Value {
    const values = (): Value[] => [
      ...rest.map((operand) => this.#operand(operand, dot, variables)),
      ...piped,
    ];
    if (first.kind === "function") {
      // These two evaluate only the operands that they need.
      if (first.name === "and" || first.name === "or")
        return this.#choose(first.name, rest, dot, variables, piped);
      return call(first.name, this.#functions[first.name]!, values());
    }
    if (first.kind === "field") return select(this.#operand(first.of, dot, variables), first.name, values());
    if (first.kind === "nil") throw new TemplateError("nil is not a command");
    if (rest.length + piped.length > 0)
      throw new TemplateError(`can't give argument to non-function ${first.kind}`);
    return this.#operand(first, dot, variables);
  }

  #choose(
    name: "and" | "or",
    operands: readonly Operand[],
    dot: Value,
    variables: Variables,
    piped: readonly Value[],
  ): Value {
    if (operands.length + piped.length === 0)
      throw new TemplateError(`wrong number of args for ${name}: want at least 1 got 0`);
    let value: Value;
    for (const operand of operands) {
      value = this.#operand(operand, dot, variables);
      if (isTrue(value) === (name === "or")) return value;
    }
    return piped.length > 0 ? piped[0] : value;
  }

  #operand(operand: Operand, dot: Value, variables: Variables): Value {
    switch (operand.kind) {
      case "literal":
        return operand.value;
      case "nil":
        return undefined;
      case "dot":
        return dot;
      case "variable":
        return variables.findLast(([name]) => name === operand.name)?.[1];
      case "field":
      case "function":
        return this.#command([operand], dot, variables, []);
      case "pipeline":
        return this.#evaluate(operand.pipeline, dot, variables);
    }
  }

  #step(): void {
    if (++this.#steps > stepsMax) throw new TemplateError(`more than ${stepsMax} actions`);
  }

  #write(text: string): void {
    this.text += text;
    if (this.text.length > charactersMax) throw new TemplateError(`more than ${charactersMax} characters`);
  }
}

function set(variables: Variables, name: string, value: Value, assigns: boolean): void {
  if (!assigns) {
    variables.push([name, value]);
    return;
  }
  const at = variables.findLastIndex(([other]) => other === name);
  if (at < 0) throw new TemplateError(`undefined variable: ${name}`);
  variables[at] = [name, value];
}

/** Calls a function or a method, and adds its name to its errors. */
function call(name: string, callee: TemplateFunction, values: readonly Value[]): Value {
  let result: Value;
  try {
    result = callee(...values);
  } catch (cause) {
    if (!(cause instanceof TemplateError)) throw cause;
    throw new TemplateError(`error calling ${name}: ${cause.message}`, { cause });
  }
  // Results are limited too, because a loop can double a variable in each iteration without writing any output.
  if ((typeof result === "string" || Array.isArray(result)) && result.length > charactersMax)
    throw new TemplateError(`the result of ${name} is longer than ${charactersMax}`);
  return result;
}

/** Evaluates `.name`: a method if the value has one of that name, otherwise a field or the key of a map. */
function select(named: Value, name: string, values: readonly Value[]): Value {
  const method = named instanceof NamedValue ? named.method(name) : undefined;
  if (method !== undefined) return call(name, method, values);
  const value = underlyingOf(named);
  if (value === undefined) throw new TemplateError(`nil data; no entry for key ${JSON.stringify(name)}`);
  const hasField = value instanceof Map || (isStruct(value) && Object.hasOwn(value, name));
  if (!hasField) throw new TemplateError(`can't evaluate field ${name} in type ${typeName(named)}`);
  if (values.length > 0) throw new TemplateError(`${name} is not a method but has arguments`);
  return isStruct(value) ? value[name] : (value.get(name) ?? "");
}

function* entriesOf(named: Value): Generator<readonly [Value, Value]> {
  const value = underlyingOf(named);
  if (value instanceof Map) yield* sortedEntries<Value>(value);
  else if (Array.isArray(value)) yield* value.map((one: Value, i) => [BigInt(i), one] as const);
  else if (typeof value === "bigint") for (let i = 0n; i < value; i++) yield [i, i];
  else if (value !== undefined) throw new TemplateError(`range can't iterate over type ${typeName(named)}`);
}
