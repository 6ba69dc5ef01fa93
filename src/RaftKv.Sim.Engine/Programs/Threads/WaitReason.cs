namespace RaftKv.Sim.Programs;

/// <summary>Why a thread is blocked. The likeliest causes of a hang come first.</summary>
internal enum WaitReason
{
    Lock,
    Initializer,
    Join,
    Handle,

    /// <summary><c>Monitor.Wait</c>, on which tasks and the slim events are built.</summary>
    Pulse,

    /// <summary>The thread only lets others run. On a real machine, it would compute meanwhile.</summary>
    Processor,
    SystemCall,
    Sleep,
}
