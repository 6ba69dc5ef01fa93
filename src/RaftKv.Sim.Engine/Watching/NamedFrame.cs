using System.Reflection.Emit;
using System.Runtime.CompilerServices;

namespace RaftKv.Sim;

/// <summary>
/// Puts a name on the stack. No code runs after a stack overflow, but the runtime prints the stack, and so the seed.
/// </summary>
internal static class NamedFrame
{
    public static void Run(string name, Action code)
    {
        if (!RuntimeFeature.IsDynamicCodeSupported)
        {
            code();
            return;
        }

        // The method returns a value of its own, because a tail call would remove its frame.
        var method = new DynamicMethod(name, typeof(bool), [typeof(Action)], typeof(NamedFrame).Module);
        var body = method.GetILGenerator();
        body.Emit(OpCodes.Ldarg_0);
        body.Emit(OpCodes.Callvirt, typeof(Action).GetMethod(nameof(Action.Invoke))!);
        body.Emit(OpCodes.Ldc_I4_1);
        body.Emit(OpCodes.Ret);
        method.CreateDelegate<Func<Action, bool>>()(code);
    }
}
