import type { VNode } from "preact";
import { type Language, LOCALES, useLanguage, useMessages } from "../i18n/language.ts";
import { TimePicker } from "../time/time-picker.tsx";
import { Button, IconButton } from "../ui/button.tsx";
import { CommandPalette } from "./command-palette.tsx";
import { CopyLink } from "./copy-link.tsx";
import { messages } from "./messages.ts";
import { nextChoice, type ThemeChoice } from "./theme.ts";

/** The settings that the browser remembers. */
export interface Preferences {
  readonly themeChoice: ThemeChoice;
  readonly onThemeChoice: (choice: ThemeChoice) => void;
  readonly onLanguage: (language: Language) => void;
}

/** The controls that apply to every view. */
export function TopBar({ themeChoice, onThemeChoice, onLanguage }: Preferences): VNode {
  const t = useMessages(messages);
  const other = useLanguage() === "en" ? "zh" : "en";
  return (
    <div class="shell-bar">
      <CommandPalette />
      <TimePicker />
      <div class="shell-tools">
        <CopyLink />
        <Button variant="quiet" lang={LOCALES[other]} title={t.language} onClick={() => onLanguage(other)}>
          {other === "zh" ? "中文" : "English"}
        </Button>
        <IconButton
          icon={themeChoice}
          label={t.theme(t.themes[themeChoice])}
          onClick={() => onThemeChoice(nextChoice(themeChoice))}
        />
      </div>
    </div>
  );
}
