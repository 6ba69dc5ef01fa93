namespace RaftKv.Sim.World;

/// <summary>The identity of a random stream, and of its incidents. <see cref="Lanes"/> names them all.</summary>
internal readonly record struct Lane(Concern Concern, int Number)
{
    public Incident Incident(int number) => new(Concern, Number, number);
}

/// <summary>The lanes that are reserved for many sources of one kind, such as the disks of all hosts.</summary>
internal readonly record struct LaneRange(Concern Concern, int First, int Count, int Step = 1)
{
    public Lane this[int index] => new(Concern, First + (index * Step));
}
