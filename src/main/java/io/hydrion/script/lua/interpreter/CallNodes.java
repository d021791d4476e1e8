package io.hydrion.script.lua.interpreter;

import io.hydrion.script.lua.CallSite;
import io.hydrion.script.lua.LuaClosure;
import io.hydrion.script.lua.LuaFunction;
import io.hydrion.script.lua.LuaString;
import io.hydrion.script.lua.Site;
import io.hydrion.script.lua.Values;
import org.jspecify.annotations.Nullable;

/** The interpreter nodes for function calls, specialized for common argument counts. */
final class CallNodes {
  private CallNodes() {}

  /** A call: its value is the first of the results. */
  abstract static class Call extends ExpressionNode {
    @Override
    final @Nullable Object eval(@Nullable Object[] slots, LuaClosure closure) {
      return LuaFunction.first(evalAll(slots, closure));
    }

    @Override
    abstract @Nullable Object evalAll(@Nullable Object[] slots, LuaClosure closure);
  }

  static Call call0(ExpressionNode function, CallSite site) {
    return new Call() {
      @Override
      @Nullable Object evalAll(@Nullable Object[] slots, LuaClosure closure) {
        Object f = function.eval(slots, closure);
        return site.call(closure, f);
      }
    };
  }

  static Call call1(ExpressionNode function, ExpressionNode first, CallSite site) {
    return new Call() {
      @Override
      @Nullable Object evalAll(@Nullable Object[] slots, LuaClosure closure) {
        Object f = function.eval(slots, closure);
        Object a = first.eval(slots, closure);
        return site.call(closure, f, a);
      }
    };
  }

  static Call call2(
      ExpressionNode function, ExpressionNode first, ExpressionNode second, CallSite site) {
    return new Call() {
      @Override
      @Nullable Object evalAll(@Nullable Object[] slots, LuaClosure closure) {
        Object f = function.eval(slots, closure);
        Object a = first.eval(slots, closure);
        Object b = second.eval(slots, closure);
        return site.call(closure, f, a, b);
      }
    };
  }

  static Call call3(
      ExpressionNode function,
      ExpressionNode first,
      ExpressionNode second,
      ExpressionNode third,
      CallSite site) {
    return new Call() {
      @Override
      @Nullable Object evalAll(@Nullable Object[] slots, LuaClosure closure) {
        Object f = function.eval(slots, closure);
        Object a = first.eval(slots, closure);
        Object b = second.eval(slots, closure);
        Object c = third.eval(slots, closure);
        return site.call(closure, f, a, b, c);
      }
    };
  }

  /** A call with any number of arguments. */
  static Call callAny(ExpressionNode function, ExpressionNode[] arguments, CallSite site) {
    return new Call() {
      @Override
      @Nullable Object evalAll(@Nullable Object[] slots, LuaClosure closure) {
        Object f = function.eval(slots, closure);
        return site.callAll(closure, f, evalList(arguments, slots, closure));
      }
    };
  }

  /** {@code object:name(…)}: the object is the first argument. */
  static final class Method extends Call {
    private final ExpressionNode object;
    private final LuaString name;
    private final ExpressionNode[] arguments;

    /** Whether the last argument may have several values. */
    private final boolean isOpen;

    private final Site lookup;
    private final CallSite site;

    Method(
        ExpressionNode object,
        LuaString name,
        ExpressionNode[] arguments,
        boolean isOpen,
        Site lookup,
        CallSite site) {
      this.object = object;
      this.name = name;
      this.arguments = arguments;
      this.isOpen = isOpen;
      this.lookup = lookup;
      this.site = site;
    }

    @Override
    @Nullable Object evalAll(@Nullable Object[] slots, LuaClosure closure) {
      Object self = object.eval(slots, closure);
      Object f = lookup.get(closure.state, self, name);
      if (isOpen || arguments.length > 2) {
        @Nullable Object[] rest = evalList(arguments, slots, closure);
        return site.callAll(closure, f, Values.prepend(self, rest));
      } else if (arguments.length == 0) {
        return site.call(closure, f, self);
      }
      Object a = arguments[0].eval(slots, closure);
      return arguments.length == 1
          ? site.call(closure, f, self, a)
          : site.call(closure, f, self, a, arguments[1].eval(slots, closure));
    }
  }
}
