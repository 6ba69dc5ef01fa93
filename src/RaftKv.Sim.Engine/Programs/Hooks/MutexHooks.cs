using System.Runtime.CompilerServices;
using Microsoft.Win32.SafeHandles;

namespace RaftKv.Sim.Programs;

/// <summary>
/// Hooks of mutexes with a name. The runtime would keep them in real files. A host has one process at a time, so here
/// they belong to that process.
/// </summary>
internal static unsafe class MutexHooks
{
    private const int AlreadyExists = 183;
    private const int NameNotFound = 1;

    public static object CreateNamedMutex(bool isOwned, object name, bool isOfUser, bool* isNew)
    {
        using var outside = HookTable.Leave();
        var (mutexes, text) = (ProgramProcess.Current.Mutexes, (string)name);
        *isNew = !mutexes.ContainsKey(text);
        if (*isNew)
            mutexes[text] = new Mutex(isOwned);
        return Borrow(mutexes[text]);
    }

    public static int OpenNamedMutex(object name, bool isOfUser, void* handle)
    {
        using var outside = HookTable.Leave();
        var found = ProgramProcess.Current.Mutexes.GetValueOrDefault($"{name}");
        Unsafe.AsRef<SafeWaitHandle?>(handle) = found is null ? null : Borrow(found);
        return found is null ? NameNotFound : 0;
    }

    /// <summary>The form of .NET 10, which also creates mutexes without a name.</summary>
    public static object CreateMutex(bool isOwned, object? name, bool isOfUser, int* error, void* details)
    {
        using var outside = HookTable.Leave();
        var isNew = true;
        var handle = name is string { Length: > 0 }
            ? CreateNamedMutex(isOwned, name, isOfUser, &isNew)
            : new Mutex(isOwned).SafeWaitHandle;
        Unsafe.AsRef<string?>(details) = null;
        *error = isNew ? 0 : AlreadyExists;
        return handle;
    }

    /// <summary>The form of .NET 10.</summary>
    public static int OpenMutex(object name, int options, void* result)
    {
        using var outside = HookTable.Leave();
        var found = ProgramProcess.Current.Mutexes.GetValueOrDefault($"{name}");
        Unsafe.AsRef<Mutex?>(result) = found is null ? null : new Mutex { SafeWaitHandle = Borrow(found) };
        return found is null ? NameNotFound : 0;
    }

    private static SafeWaitHandle Borrow(Mutex mutex) =>
        new(mutex.SafeWaitHandle.DangerousGetHandle(), ownsHandle: false);
}
