import type { VNode } from "preact";
import { type Language, useLanguage, useMessages } from "../i18n/language.ts";
import { TimePicker } from "../time/time-picker.tsx";
import { IconButton } from "../ui/button.tsx";
import { CommandPalette } from "./command-palette.tsx";
import { CopyLink } from "./copy-link.tsx";
import { messages } from "./messages.ts";
import { SignOut } from "./sign-out.tsx";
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
        <IconButton
          icon="language"
          label={`${t.language}: ${other === "zh" ? "简体中文" : "English"}`}
          onClick={() => onLanguage(other)}
        />
        <IconButton
          icon={themeChoice}
          label={t.theme(t.themes[themeChoice])}
          onClick={() => onThemeChoice(nextChoice(themeChoice))}
        />
        <SignOut />
      </div>
    </div>
  );
}
