using System.ComponentModel;
using System.Reflection;
using System.Reflection.Emit;
using System.Runtime.InteropServices;

namespace RaftKv.Programs;

/// <summary>Leaves objects behind whose finalizers would call the program after its seed.</summary>
internal static class Leftovers
{
    public static int Leave(string kind)
    {
        Console.WriteLine($"a finalizer has called the program: {string.IsInterned(Mark()) is not null}");
        Create(kind);
        GC.Collect();
        return 0;
    }

    /// <summary>Drops an object whose finalizer runs some code. The simulator rewrites no generated class.</summary>
    public static void RunInGeneratedFinalizer(Action code)
    {
        var assembly = AssemblyBuilder.DefineDynamicAssembly(new AssemblyName("Generated"), AssemblyBuilderAccess.Run);
        var builder = assembly.DefineDynamicModule("Generated").DefineType("Leftover", TypeAttributes.Public);
        var field = builder.DefineField("Code", typeof(Action), FieldAttributes.Public);
        var il = builder.DefineMethod("Finalize", MethodAttributes.Family | MethodAttributes.Virtual).GetILGenerator();
        il.Emit(OpCodes.Ldarg_0);
        il.Emit(OpCodes.Ldfld, field);
        il.Emit(OpCodes.Callvirt, typeof(Action).GetMethod(nameof(Action.Invoke))!);
        il.Emit(OpCodes.Ret);
        var type = builder.CreateType();
        type.GetField(field.Name)!.SetValue(Activator.CreateInstance(type), code);
    }

    private static void Create(string kind)
    {
        if (kind == "handle")
            _ = new Handle();
        else if (kind == "component")
            _ = new Part();
        else
            RunInGeneratedFinalizer(() => throw new InvalidOperationException("a bug in a finalizer"));
    }

    /// <summary>The table of interned strings outlasts a seed.</summary>
    private static string Mark() => new('?', 77);

    private sealed class Handle() : SafeHandle(0, ownsHandle: true)
    {
        public override bool IsInvalid => false;

        protected override bool ReleaseHandle()
        {
            _ = string.Intern(Mark());
            return true;
        }
    }

    private sealed class Part : Component
    {
        protected override void Dispose(bool disposing)
        {
            _ = string.Intern(Mark());
            base.Dispose(disposing);
        }
    }
}
