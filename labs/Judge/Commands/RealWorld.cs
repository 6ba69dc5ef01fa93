using System.Buffers.Binary;
using System.Diagnostics;
using System.Reflection;
using System.Reflection.Emit;
using System.Security.Cryptography;

namespace Labs.Commands;

/// <summary>
/// Finds calls of the real clock, of real chance, of threads and of files in the student's compiled code. With them, a
/// seed would not repeat its run, and most of them leave no sign while it runs.
/// </summary>
internal static class RealWorld
{
    private const BindingFlags Declared = BindingFlags.DeclaredOnly | BindingFlags.Instance | BindingFlags.Static
        | BindingFlags.Public | BindingFlags.NonPublic;

    /// <summary>The highest byte of a token that refers to a member of another assembly.</summary>
    private const byte MemberReferenceTable = 0x0A;

    private const string UseClock = "the real clock. Use Host.Now and Host.SetTimer";
    private const string UseChance = "real chance. Use Host.Random";
    private const string UseTimers = "a real thread or timer. Use Host.SetTimer";
    private const string UseDisk = "a real file. Use Host.Save and Host.Load";

    /// <returns>The violation; null if there is none.</returns>
    public static string? FindUse(Assembly assembly) => (
        from type in assembly.GetTypes()
        from method in type.GetMethods(Declared).Concat<MethodBase>(type.GetConstructors(Declared))
        from called in CallsOf(method)
        let advice = AdviceFor(called)
        where advice is not null
        select $"A seed repeats its run: {NameOf(method)} uses {NameOf(called)}, which is {advice}.").FirstOrDefault();

    private static string NameOf(MethodBase method) => method.IsConstructor
        ? $"the constructor of {method.DeclaringType!.Name}"
        : $"{method.DeclaringType!.Name}.{method.Name.Replace("get_", "", StringComparison.Ordinal)}";

    private static string? AdviceFor(MethodBase called) => (called.DeclaringType?.Name, called.Name) switch
    {
        _ when called.DeclaringType?.Namespace?.StartsWith(nameof(System), StringComparison.Ordinal) != true => null,
        (nameof(DateTime) or nameof(DateTimeOffset), "get_Now" or "get_UtcNow" or "get_Today") => UseClock,
        (nameof(Environment), "get_TickCount" or "get_TickCount64") => UseClock,
        (nameof(Stopwatch), _) or (nameof(TimeProvider), "get_System") => UseClock,
        (nameof(Random), "get_Shared") or (nameof(Guid), "NewGuid") or (nameof(RandomNumberGenerator), _) => UseChance,
        (nameof(Random), ".ctor") when called.GetParameters() is [] => UseChance,
        (nameof(Thread) or nameof(ThreadPool) or nameof(Timer) or nameof(PeriodicTimer), _) => UseTimers,
        (nameof(Task), "Delay" or "Run" or "Yield" or "get_Factory") => UseTimers,
        (nameof(File) or nameof(FileStream), _) => UseDisk,
        _ => null,
    };

    /// <summary>Finds each opcode of a call that a valid token follows. It needs no table of all opcodes.</summary>
    private static IEnumerable<MethodBase> CallsOf(MethodBase method)
    {
        var code = method.GetMethodBody()?.GetILAsByteArray() ?? [];
        for (var position = 0; position + sizeof(int) < code.Length; position++)
        {
            var opcode = code[position];
            var isCall = opcode == OpCodes.Call.Value || opcode == OpCodes.Callvirt.Value
                || opcode == OpCodes.Newobj.Value;
            if (!isCall || code[position + sizeof(int)] != MemberReferenceTable)
                continue;
            if (Resolve(method.Module, BinaryPrimitives.ReadInt32LittleEndian(code.AsSpan(position + 1))) is { } called)
                yield return called;
        }
    }

    private static MethodBase? Resolve(Module module, int token)
    {
        try
        {
            return module.ResolveMethod(token);
        }
        catch (Exception problem) when (problem is ArgumentException or BadImageFormatException)
        {
            // The bytes were no call, or the method depends on type arguments. None of those is of interest.
            return null;
        }
    }
}
