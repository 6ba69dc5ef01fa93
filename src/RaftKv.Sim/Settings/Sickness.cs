namespace RaftKv.Sim.Settings;

/// <summary>A fault of one member, beside a healthy majority. Schedule files store these names.</summary>
internal enum Sickness
{
    Crash,
    PowerLoss,
    Pause,
    DiskHangs,
    AppliesNothing,
    CutOff,
    Deaf,
    Mute,
    SomeLinksDown,
    LongLinks,
    NarrowLinks,
    DiskFull,

    /// <summary>The member starts again at once, and takes long to replay its log.</summary>
    SlowReturn,
}
