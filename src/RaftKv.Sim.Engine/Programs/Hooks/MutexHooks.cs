using System.Runtime.CompilerServices;
using Microsoft.Win32.SafeHandles;

namespace RaftKv.Sim.Programs;

/// <summary>
/// Hooks of mutexes with a name. The runtime would keep them in real files. A host has one process at a time, so here
/// they belong to that process.
/// </summary>
internal static unsafe class MutexHooks
{
    private const int NameNotFound = 1;

    public static object CreateNamedMutex(bool isOwned, object name, bool isOfUser, bool* isNew)
    {
        using var outside = HookTable.Leave();
        var mutex = Find(name);
        *isNew = mutex is null;
        mutex ??= ProgramProcess.Current.Mutexes[KeyOf(name)] = new NamedMutex(new Mutex(isOwned));
        return mutex.Open();
    }

    public static int OpenNamedMutex(object name, bool isOfUser, void* handle)
    {
        using var outside = HookTable.Leave();
        var found = Find(name);
        Unsafe.AsRef<SafeWaitHandle?>(handle) = found?.Open();
        return found is null ? NameNotFound : 0;
    }

    private static NamedMutex? Find(object name) =>
        ProgramProcess.Current.Mutexes.GetValueOrDefault(KeyOf(name)) is { Exists: true } mutex ? mutex : null;

    /// <summary>A name without a prefix is local, too.</summary>
    private static string KeyOf(object name)
    {
        const string Local = @"Local\";
        var text = (string)name;
        return text.StartsWith(Local, StringComparison.Ordinal) ? text[Local.Length..] : text;
    }
}
