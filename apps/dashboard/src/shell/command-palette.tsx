import type { VNode } from "preact";
import { useEffect, useId, useLayoutEffect, useState } from "preact/hooks";
import { useMessages } from "../i18n/language.ts";
import { Icon } from "../ui/icon.tsx";
import { ErrorState } from "../ui/states.tsx";
import { useModal } from "../ui/use-modal.ts";
import { messages } from "./messages.ts";
import { type Command, useCommands } from "./use-commands.ts";

/** The button that opens the command palette, as Ctrl+K, Cmd+K and `/` do. */
export function CommandPalette(): VNode {
  const t = useMessages(messages);
  const [isOpen, setOpen] = useState(false);
  useLayoutEffect(() => {
    const shortcut = (event: KeyboardEvent): void => {
      // The first element of the path may be within a shadow root.
      const [target] = event.composedPath();
      const isTyping =
        target instanceof HTMLElement &&
        (target.isContentEditable || target.matches("input, textarea, select"));
      const isShortcut = event.ctrlKey || event.metaKey ? event.key === "k" : event.key === "/" && !isTyping;
      if (!isShortcut || event.defaultPrevented || document.querySelector("dialog[open]") !== null) return;
      event.preventDefault();
      setOpen(true);
    };
    addEventListener("keydown", shortcut);
    return () => removeEventListener("keydown", shortcut);
  }, []);
  return (
    <>
      <button
        type="button"
        class="shell-search"
        aria-keyshortcuts="Control+K Meta+K /"
        onClick={() => setOpen(true)}
      >
        <Icon name="search" />
        <span>{t.search}</span>
        <kbd>/</kbd>
      </button>
      {isOpen && <Palette onClose={() => setOpen(false)} />}
    </>
  );
}

function Palette({ onClose }: { onClose: () => void }): VNode {
  const t = useMessages(messages);
  const dialog = useModal();
  const listId = useId();
  const [search, setSearch] = useState("");
  const [position, setPosition] = useState(0);
  const [isSubmitted, setSubmitted] = useState(false);
  const { commands, isLoading, error } = useCommands(search);
  const active = Math.min(position, commands.length - 1);
  const choose = (command: Command | undefined): void => {
    if (command === undefined) return;
    onClose();
    command.run();
  };
  // Enter may be pressed before the broker has responded to the search.
  useEffect(() => {
    if (isSubmitted && !isLoading) choose(commands[active]);
  }, [isSubmitted, isLoading]);
  useEffect(
    () => void document.getElementById(`${listId}-${active}`)?.scrollIntoView({ block: "nearest" }),
    [active],
  );

  const edit = (text: string): void => {
    setSearch(text);
    setPosition(0);
    setSubmitted(false);
  };
  const press = (event: KeyboardEvent): void => {
    // An input method uses these keys to choose its characters.
    if (event.isComposing) return;
    if (event.key === "Enter") setSubmitted(true);
    else if (event.key === "ArrowDown") setPosition((active + 1) % Math.max(1, commands.length));
    else if (event.key === "ArrowUp") setPosition(active > 0 ? active - 1 : Math.max(0, commands.length - 1));
    else return;
    event.preventDefault();
  };
  return (
    <dialog
      ref={dialog}
      class="ui-dialog palette"
      aria-label={t.search}
      onCancel={onClose}
      onClick={({ target }) => target === dialog.current && onClose()}
    >
      <input
        type="text"
        role="combobox"
        aria-label={t.search}
        aria-expanded={commands.length > 0}
        aria-controls={listId}
        aria-activedescendant={active < 0 ? undefined : `${listId}-${active}`}
        placeholder={t.searchHint}
        autocomplete="off"
        spellcheck={false}
        value={search}
        onInput={(event) => edit(event.currentTarget.value)}
        onKeyDown={press}
      />
      <div id={listId} role="listbox" aria-label={t.results} hidden={commands.length === 0}>
        {commands.map((command, index) => (
          <div
            key={index}
            id={`${listId}-${index}`}
            role="option"
            aria-selected={index === active}
            onPointerMove={() => setPosition(index)}
            onClick={() => choose(command)}
          >
            <Icon name={command.icon} />
            <span>
              {command.label} <span class="muted">{command.detail}</span>
            </span>
            <small class="muted">{t.kinds[command.kind]}</small>
          </div>
        ))}
      </div>
      {error !== undefined && <ErrorState error={error} />}
      <p class="muted" role="status">
        {isLoading ? t.searching : commands.length === 0 ? t.noMatch : t.paletteKeys}
      </p>
    </dialog>
  );
}
