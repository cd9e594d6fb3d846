import { type Context, createContext } from "preact";
import { useContext, useLayoutEffect } from "preact/hooks";

/** Receives the title of the current view. */
export const TitleContext: Context<(title: string) => void> = createContext<(title: string) => void>(
  () => {},
);

/** Names the browser's tab and history entry while the component is mounted. */
export function useTitle(title: string): void {
  const setTitle = useContext(TitleContext);
  useLayoutEffect(() => {
    setTitle(title);
    return () => setTitle("");
  }, [title, setTitle]);
}
