import { type Context, createContext } from "preact";
import { useContext } from "preact/hooks";

/** A language of the page. */
export type Language = "en" | "zh";

/** The messages of one folder in every language. The English messages define the type, so a missing translation is a type error. */
export type Catalogue<Messages> = Readonly<Record<Language, Messages>>;

/** The BCP 47 tag of each language. */
export const LOCALES: Catalogue<string> = { en: "en", zh: "zh-CN" };

/** Returns the first of the browser's preferred languages that the page has, or English. */
export function languageFromTags(tags: readonly string[]): Language {
  for (const tag of tags) {
    const [primary] = tag.toLowerCase().split("-");
    if (primary === "en" || primary === "zh") return primary;
  }
  return "en";
}

export const LanguageContext: Context<Language> = createContext<Language>("en");

/** Returns the language that is shown. */
export function useLanguage(): Language {
  return useContext(LanguageContext);
}

/** Returns the messages of a catalogue in the language that is shown. */
export function useMessages<Messages>(catalogue: Catalogue<Messages>): Messages {
  return catalogue[useLanguage()];
}
