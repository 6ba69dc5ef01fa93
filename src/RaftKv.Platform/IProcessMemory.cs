namespace RaftKv.Platform;

/// <summary>The heap of a process. All platforms of that process have the same object.</summary>
internal interface IProcessMemory
{
    /// <summary>The most memory that the heap may take.</summary>
    long LimitBytes { get; }
}
