namespace RaftKv.Sim.World;

/// <summary>The way in which the network delivers the bytes of a connection.</summary>
public enum DeliveryMode
{
    /// <summary>Each Send arrives whole and in order, until the connection breaks and loses the last ones.</summary>
    Ordered,

    /// <summary>Each Send except the first may be lost, duplicated or overtaken. The connection stays open.</summary>
    Adversarial,

    /// <summary>Like <see cref="Ordered"/>, but the bytes arrive in random pieces.</summary>
    ByteStream,
}
