import { type ComponentChildren, createContext, type VNode } from "preact";
import { useCallback, useContext, useRef, useState } from "preact/hooks";
import { Status, type Tone } from "./badge.tsx";

/** Shows a short message for a few seconds. The default tone is `good`. */
export type ShowToast = (text: string, tone?: Tone) => void;

const SHOWN_MS = 6_000;
const TOASTS_MAX = 3;

const ToastContext = createContext<ShowToast>(() => {});

export function useToast(): ShowToast {
  return useContext(ToastContext);
}

export function ToastProvider({ children }: { children: ComponentChildren }): VNode {
  const [toasts, setToasts] = useState<readonly { id: number; text: string; tone: Tone }[]>([]);
  const lastId = useRef(0);
  const show = useCallback<ShowToast>((text, tone = "good") => {
    const id = ++lastId.current;
    setToasts((shown) =>
      [...shown.filter((toast) => toast.text !== text), { id, text, tone }].slice(-TOASTS_MAX),
    );
    setTimeout(() => setToasts((shown) => shown.filter((toast) => toast.id !== id)), SHOWN_MS);
  }, []);
  return (
    <ToastContext.Provider value={show}>
      {children}
      <div class="ui-toasts" aria-live="polite">
        {toasts.map(({ id, text, tone }) => (
          <p key={id}>
            <Status tone={tone} label={text} />
          </p>
        ))}
      </div>
    </ToastContext.Provider>
  );
}
